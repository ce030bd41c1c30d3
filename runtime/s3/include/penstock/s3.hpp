// "s3://bucket/key": lets the sources and sinks of files read and write objects in S3.
//
// Link the library penstock::s3, and use such a path or pattern in place of a local one. This header declares nothing.
// It tells run.sh to link the library.
//
// Each process reads its own settings when it first uses S3, from the same variables and profiles as AWS's tools. So
// workers need these settings too. The most common variables are:
//
// - AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN: the credentials. Without them, Penstock looks for a
//   web identity, a profile and the role of the container. It renews their credentials before they expire.
// - AWS_PROFILE: the profile in ~/.aws/config and ~/.aws/credentials. Default: "default".
// - AWS_REGION: the region of the buckets. Default: the region that the server names for each bucket.
// - AWS_ENDPOINT_URL: the address of another server than AWS, such as http://localhost:9000.
// - AWS_CA_BUNDLE: a PEM file with the authorities that TLS trusts. Default: those of the system.
// - AWS_MAX_ATTEMPTS: the number of attempts for each request. Default: as many as fit into 30 seconds.
// - PENSTOCK_S3_CREDENTIALS: "anonymous" reads public buckets without credentials, and "instance" uses the role of the
//   EC2 instance. By default, Penstock does not contact the metadata service of the instance.
//
// Errors: throttling, errors of the server, cut connections and expired tokens are retried, and then count as
// Unavailable. A wrong key, region, bucket, clock, certificate or permission gives an Error that names the cause. No
// message contains a secret.
//
// Thread safety: all streams of a process share their connections and credentials. Do not call setenv() while they run.
#pragma once
