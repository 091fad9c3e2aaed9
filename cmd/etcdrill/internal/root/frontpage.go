package root

// frontPage is `etcdrill --help`. It starts from the reasons to come, and fits 40 lines. `etcdrill help all` has the rest.
const frontPage = `etcdrill: practise the worst day of etcd before it comes, and get through it.
Usage: etcdrill COMMAND [flags], or choose one in etcdrill menu

Run a drill: break a disposable cluster (a lab), and measure what clients lose
  etcdrill run leader-kill           a first drill; needs nothing else
  etcdrill list                      find a drill
  etcdrill show NAME > my.yaml       write your own (etcdrill help drills)
  etcdrill run drills/               run a folder as one suite, as in CI
  etcdrill run my.yaml --like FILE   start from your snapshot or etcd settings
  etcdrill run my.yaml --vary members=3,5 --times 20      compare settings
  etcdrill up                        keep a lab: status, break, heal, down
  etcdrill hunt --for 10m            search for unknown bugs in etcd itself

Test my runbook, my application, or a backup
  etcdrill gameday total-loss --inventory hosts.yaml -- ./restore.sh
  etcdrill test --probe URL -- CMD   the faults that etcd clients get wrong
  etcdrill rehearse FILE|DIR|URL     restore a snapshot in a lab, and time it
  etcdrill snapshot save --inventory hosts.yaml      see also snapshot verify

My cluster is down
  etcdrill recover HOST...           over ssh, or localhost: plan, ask, repair
  etcdrill recover --statefulset NS/NAME      the same for a Helm chart
  etcdrill doctor --inventory hosts.yaml      only say what is wrong
  etcdrill salvage DIR --save FILE   make a snapshot from damaged files
  etcdrill undelete --prefix P       undo a deletion; revert undoes overwrites

Change a cluster (each shows its plan and asks first)
  etcdrill status --inventory hosts.yaml
  etcdrill member replace OLD --with NEW --inventory hosts.yaml
  etcdrill restore FILE --inventory hosts.yaml
hosts.yaml lists your ssh hosts, one per line. An Ansible inventory works too.

Teach
  etcdrill lessons                   drills that ask first what will happen
  etcdrill class                     the same for a class, in the browser

More help
  etcdrill COMMAND --help            flags and examples
  etcdrill help all                  all commands, global flags and help topics
  etcdrill help incidents            from symptom to command; see also help undo`
