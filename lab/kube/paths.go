package kube

// Dir is where the authority of a lab's Kubernetes and the certificate of its
// administrator are on this machine, below the directory of the lab.
const Dir = "kubernetes"

// ConfigFile is the file for the user's own kubectl, in the directory of the lab.
const ConfigFile = "kubeconfig"

// The files that kubeadm uses on a host.
const (
	KubeadmDir    = "/etc/kubernetes"
	KubeadmPKI    = KubeadmDir + "/pki"
	KubeletConfig = KubeletDir + "/config.yaml"
)

// The files by which a kubelet logs in. It renews its certificate itself, and expects a link to the newest one.
const (
	KubeletKubeconfig = KubeadmDir + "/kubelet.conf"
	KubeletFirstPair  = KubeletDir + "/pki/kubelet-client-restored.pem"
	KubeletPair       = KubeletDir + "/pki/kubelet-client-current.pem"
)

const (
	// Runtime is the socket of the container runtime on a host.
	Runtime = "/run/etcdrill-pods/containerd.sock"

	// ProgramsDir is where containers have the programs of Kubernetes.
	ProgramsDir = "/opt/etcdrill-programs"
	// ReleasesDir is where containers have those of the releases that the lab was upgraded to.
	ReleasesDir = "/opt/etcdrill-releases"

	KubeletDir  = "/var/lib/kubelet"
	NetworkFile = "/etc/cni/net.d/10-etcdrill.conflist"
	// RouteProtocol marks the routes that a lab sets, for their removal.
	RouteProtocol = "213"
)
