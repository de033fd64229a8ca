apiVersion: v2
name: bleepstore
description: An S3-compatible object store, as a single node, a replicated cluster, or stateless servers over PostgreSQL
type: application
version: 0.10.0
appVersion: "0.10.0"
kubeVersion: ">=1.25.0-0"
keywords: [s3, object-storage]
