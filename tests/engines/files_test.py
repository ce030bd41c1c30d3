"""Tests deploy/kubernetes and deploy/systemd: validates the files, and runs the real programs with their settings."""
import re
import urllib.request

import yaml

from engine import BRIDGE, SOURCE, main, run, stop, wait_for_machines


def kubernetes_objects():
    """Returns what kustomize makes of the folder, by kind and name."""
    text = run(f"kubectl kustomize '{SOURCE}/deploy/kubernetes'")
    return {(each["kind"], each["metadata"]["name"]): each for each in yaml.safe_load_all(text)}


def container_of(spec):
    return spec["template"]["spec"]["containers"][0]


def kubernetes_accepts_the_objects(cluster):
    objects = kubernetes_objects()
    scaled = objects.pop(("ScaledJob", "penstock-extra-worker"))
    job = {"apiVersion": "batch/v1", "kind": "Job", "metadata": scaled["metadata"], "spec": scaled["spec"]["jobTargetRef"]}
    (cluster.path / "all.yaml").write_text(yaml.safe_dump_all([*objects.values(), job]))
    report = run(f"kubernetes-validate --strict {cluster.path}/all.yaml")
    assert report.count("passed for resource") == 5, report

    scheduler = objects["Deployment", "penstock-scheduler"]["spec"]
    workers = objects["Deployment", "penstock-worker"]["spec"]
    assert scheduler["strategy"]["type"] == "Recreate" and scheduler["replicas"] == 1
    assert objects["Service", "penstock-scheduler"]["spec"]["selector"] == scheduler["template"]["metadata"]["labels"]
    assert objects["PodDisruptionBudget", "penstock-worker"]["spec"]["selector"] == workers["selector"]
    assert scaled["spec"]["scalingStrategy"]["customScalingQueueLengthDeduction"] == workers["replicas"]
    assert container_of(job["spec"])["image"] == container_of(workers)["image"] == "penstock-demo"


def kubernetes_settings_make_a_cluster(cluster):
    objects = kubernetes_objects()
    scaled = objects["ScaledJob", "penstock-extra-worker"]["spec"]
    service = objects["Service", "penstock-scheduler"]["metadata"]
    (cluster.path / "hosts").write_text("{} {name} {name}.{namespace}.svc\n".format(BRIDGE, **service))
    run(f"mount --bind {cluster.path}/hosts /etc/hosts")

    def start_pod(spec, *command):
        env = {each["name"]: each.get("value", "the secret") for each in container_of(spec)["env"]}
        known = re.findall(r"Environment: (\w+)", run(f"'{command[0]}' --help"))
        assert set(env) <= set(known), env
        cluster.env.update(env)
        return cluster.start("pod", command, env)

    scheduler = objects["Deployment", "penstock-scheduler"]["spec"]
    start_pod(scheduler, cluster.scheduler_bin, "--address", "0.0.0.0", "--dashboard-address", "0.0.0.0") \
        .wait_for_log("dashboard: ")
    ports = {each["name"]: each["containerPort"] for each in container_of(scheduler)["ports"]}
    for probe in ("readinessProbe", "livenessProbe"):
        request = container_of(scheduler)[probe]["httpGet"]
        urllib.request.urlopen(f"http://{BRIDGE}:{ports[request['port']]}{request['path']}", timeout=10)

    trigger, = scaled["triggers"]
    fields = trigger["metadata"]
    assert (trigger["type"], fields["format"], fields["targetValue"]) == ("metrics-api", "prometheus", "1")
    assert fields["url"].endswith("/metrics") and fields["valueLocation"] == "penstock_workers_wanted"
    cluster.dashboard = fields["url"].removesuffix("/metrics")
    start_pod(objects["Deployment", "penstock-worker"]["spec"], cluster.worker_bin, "--app", cluster.app)
    stream = cluster.stream()
    cluster.wait_for_metric("workers_wanted", 2)
    job = start_pod(scaled["jobTargetRef"], cluster.worker_bin, "--app", cluster.app, "--leave-when-idle", "2s")
    cluster.wait_for_metric("workers", 2)
    stop(stream)
    assert job.wait() == 0


def systemd_accepts_the_units(cluster):
    run(f"mount -t tmpfs tmpfs /usr/local/bin && ln -s '{cluster.scheduler_bin}' '{cluster.worker_bin}' /usr/local/bin")
    assert run(f"systemd-analyze verify '{SOURCE}'/deploy/systemd/*.service 2>&1") == ""
    cluster.env.update(PENSTOCK_TOKEN="secret", PENSTOCK_SCHEDULER=BRIDGE)
    services = []
    for name, options in (("worker", f'scheduler = "{BRIDGE}"\napp = "{cluster.app}"'), ("scheduler", 'address = "0.0.0.0"')):
        unit = (SOURCE / f"deploy/systemd/penstock-{name}.service").read_text()
        (cluster.path / name).mkdir()
        (cluster.path / name / re.search("LoadCredential=(.*):", unit)[1]).write_text(f'token = "secret"\n{options}\n')
        services.append(cluster.start(name, ["sh", "-c", "exec " + re.search("ExecStart=(.*)", unit)[1]],
                                      {"CREDENTIALS_DIRECTORY": str(cluster.path / name)}))
    stream = cluster.stream()
    wait_for_machines(stream, 1)
    stop(stream, *services)


if __name__ == "__main__":
    main(globals())
