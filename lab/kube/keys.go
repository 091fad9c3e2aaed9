package kube

import (
	"slices"
	"strings"
)

// Name is an object as its key in etcd names it.
type Name struct {
	Root      string // the --etcd-prefix of the API servers, such as /registry
	Group     string // empty for most built-in resources, whose keys have none
	Resource  string // as in the key, such as minions for Nodes
	Namespace string // empty if the object is cluster-scoped
	Name      string
}

// ParseKey reads the key of an object of Kubernetes or OpenShift. For any other key it returns the zero Name.
func ParseKey(key string) (n Name) {
	for _, root := range []string{"/registry", "/kubernetes.io", "/openshift.io"} {
		rest, found := strings.CutPrefix(key, root+"/")
		resource, rest, named := strings.Cut(rest, "/")
		if !found || !named {
			continue
		}
		n = Name{Root: root, Resource: resource, Name: rest}
		switch second, rest, found := strings.Cut(rest, "/"); {
		case found && resource == "services" && second == "specs":
			n.Name = rest
		case found && resource == "services" && second == "endpoints":
			n.Resource, n.Name = second, rest
		case found && root == "/openshift.io" && resource == "oauth":
			n.Resource = resource + second
			n.Name = rest
		case found && strings.Contains(resource, "."):
			n.Group, n.Resource, n.Name = resource, second, rest
		}
		if namespace, name, found := strings.Cut(n.Name, "/"); found && namespace != "" {
			n.Namespace, n.Name = namespace, name
		}
	}
	return n
}

// IsObject is false for the zero Name.
func (n Name) IsObject() bool { return n.Root != "" }

// Kind is the resource with its group, such as widgets.example.com. That is also the name of its CRD.
func (n Name) Kind() string {
	if n.Group == "" {
		return n.Resource
	}
	return n.Resource + "." + n.Group
}

// String is, for example, deployments/shop/web. It is empty for the zero Name.
func (n Name) String() string {
	switch {
	case !n.IsObject():
		return ""
	case n.Namespace == "":
		return n.Kind() + "/" + n.Name
	}
	return n.Kind() + "/" + n.Namespace + "/" + n.Name
}

// IsNamespace tells whether the object is a Namespace.
func (n Name) IsNamespace() bool { return n.Kind() == "namespaces" }

// IsCRD tells whether the object is a CustomResourceDefinition.
func (n Name) IsCRD() bool { return n.Kind() == "customresourcedefinitions.apiextensions.k8s.io" }

// Scope is the namespace that the object is in, or that it is.
func (n Name) Scope() string {
	if n.IsNamespace() {
		return n.Name
	}
	return n.Namespace
}

// NamespaceKey is the key of the object's Namespace.
func (n Name) NamespaceKey() string { return n.coreRoot() + "/namespaces/" + n.Namespace }

// CRDKey is the key that the object's CustomResourceDefinition has, if it is a custom resource.
func (n Name) CRDKey() string {
	return n.coreRoot() + "/apiextensions.k8s.io/customresourcedefinitions/" + n.Kind()
}

func (n Name) coreRoot() string { return strings.Replace(n.Root, "openshift", "kubernetes", 1) }

// Plural is the resource as the API calls it.
func (n Name) Plural() string {
	if plural, renamed := map[string]string{"minions": "nodes", "controllers": "replicationcontrollers", "ingress": "ingresses"}[n.Kind()]; renamed {
		return plural
	}
	return n.Resource
}

// Path is where an API server has the object, in a version such as apps/v1.
func (n Name) Path(version string) string {
	path, _ := kind{Name: n.Plural(), Namespaced: n.Namespace != "", group: groupPath(version)}.findPath(strings.TrimPrefix(n.String(), n.Kind()+"/"))
	return path
}

// IsTransient tells whether the object describes what is running right now, so that an old version is of no use.
func (n Name) IsTransient() bool {
	return slices.Contains([]string{"events", "leases", "masterleases", "peerserverleases", "ranges", "ipaddresses", "volumeattachments"}, n.Kind())
}

// Pattern selects objects the way kubectl names them.
type Pattern struct{ kind, group, namespace, name string }

// ParsePattern reads KIND/NAME or KIND/NAMESPACE/NAME. Without a namespace, here or there, it matches in any.
func ParsePattern(text, namespace string) (p Pattern, ok bool) {
	parts := strings.Split(text, "/")
	if len(parts) == 3 && (namespace == "" || namespace == parts[1]) && parts[1] != "" {
		namespace, parts = parts[1], []string{parts[0], parts[2]}
	}
	if len(parts) != 2 || slices.Contains(parts, "") {
		return p, false
	}
	p = Pattern{namespace: namespace, name: parts[1]}
	p.kind, p.group, _ = strings.Cut(strings.ToLower(parts[0]), ".")
	for pair := range strings.FieldsSeq(shortNames) {
		if long, found := strings.CutPrefix(pair, p.kind+"="); found {
			p.kind = long
		}
	}
	return p, true
}

const shortNames = `cj=cronjob cm=configmap crd=customresourcedefinition crds=customresourcedefinition deploy=deployment ds=daemonset
	ep=endpoints hpa=horizontalpodautoscaler ing=ingress netpol=networkpolicy no=node ns=namespace pdb=poddisruptionbudget po=pod
	pv=persistentvolume pvc=persistentvolumeclaim quota=resourcequota rc=replicationcontroller rs=replicaset sa=serviceaccount
	sc=storageclass sts=statefulset svc=service`

// Matches tells whether an object is meant.
func (p Pattern) Matches(n Name) bool {
	// The keys of built-in resources lack their group, so it can't be compared. It has no dot, or it is one of Kubernetes.
	builtIn := n.Group == "" && (!strings.Contains(p.group, ".") || strings.HasSuffix(p.group, ".k8s.io"))
	if n.Group == "" && n.Root == "/openshift.io" && strings.HasSuffix(p.group, ".openshift.io") {
		builtIn = true
	}
	if n.Name != p.name || p.namespace != "" && n.Namespace != "" && n.Namespace != p.namespace || p.group != "" && p.group != n.Group && !builtIn {
		return false
	}
	return slices.Contains([]string{p.kind, p.kind + "s", p.kind + "es", strings.TrimSuffix(p.kind, "y") + "ies"}, n.Plural())
}

// CompactionKey is the one key without an object that API servers write. They take turns to compact by it.
const CompactionKey = "compact_rev_key"
