# The permissions that an agent needs to run jobs in one namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: carillon-jobs
rules:
  - apiGroups: [batch]
    resources: [jobs]
    verbs: [create, get, patch, delete]
  - apiGroups: [""]
    resources: [pods]
    verbs: [list, watch, delete]
  - apiGroups: [""]
    resources: [pods/log]
    verbs: [get]
  - apiGroups: [""]
    resources: [events]
    verbs: [list]
  # To read the Pod Security level. In a Role, this only applies to the Role's own namespace.
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [get]
  # Without `get` and `list`, the agent can't read any secrets.
  - apiGroups: [""]
    resources: [secrets]
    verbs: [create]
