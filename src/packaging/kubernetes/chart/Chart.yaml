apiVersion: v2
name: carillon
description: A distributed job scheduler, with servers that take over from each other and an agent on each node
type: application
version: 0.1.0
# The tag of the image, unless `image.tag` says otherwise.
appVersion: latest
kubeVersion: ">=1.21.0-0"
