//! The actions that a person does on a host. `make docs` writes them into the table of the procedures.

pub struct ActionKind {
    pub name: &'static str,
    pub meaning: &'static str,
    /// How the action is done if the nodes run in pods.
    pub in_kubernetes: &'static str,
}

pub static ACTION_KINDS: &[ActionKind] = &[
    ActionKind {
        name: "configure",
        meaning: "Change a configuration file, a manifest or a setting of the host.",
        in_kubernetes: "change the manifest of the pod, or the machine that runs it. A change inside the pod lasts only on \
            its volume",
    },
    ActionKind {
        name: "copy_data_directory",
        meaning: "Copy the data directory, with `nodes.conf`, to a safe place.",
        in_kubernetes: "take a snapshot of its volume, or use `kubectl cp` while the pod runs",
    },
    ActionKind {
        name: "copy_rdb_file",
        meaning: "Copy the RDB file to a safe place.",
        in_kubernetes: "copy the file from its volume with `kubectl cp`",
    },
    ActionKind {
        name: "end_child_process",
        meaning: "End the child process of the server that writes a file, and leave the server running.",
        in_kubernetes: "use `kubectl exec`, and do not delete the pod",
    },
    ActionKind {
        name: "find_volume",
        meaning: "Look for the old volume of a node.",
        in_kubernetes: "`kubectl get pv` lists released volumes with their former claims",
    },
    ActionKind {
        name: "inspect",
        meaning: "Read a log or the state of a process. Nothing changes.",
        in_kubernetes: "use `kubectl describe pod`, `kubectl logs --previous` and `kubectl exec`",
    },
    ActionKind {
        name: "keep_stopped",
        meaning: "Stop the server if it runs, and keep everything from starting it.",
        in_kubernetes: "keep its volume claims, and take a snapshot of them. If the pod exists, stop it with `kubectl set image`, \
            as \"Work on pods\" in the procedures shows",
    },
    ActionKind {
        name: "reconnect",
        meaning: "Repair the network between the nodes and their peers.",
        in_kubernetes: "look at the NetworkPolicies, and at the network of the machines that run the pods",
    },
    ActionKind {
        name: "repair_disk",
        meaning: "Give the data directory free space, a writable file system and the right owner.",
        in_kubernetes: "enlarge its volume claim, or free space on the volume with `kubectl exec`",
    },
    ActionKind {
        name: "restart",
        meaning: "Stop the server and start it again.",
        in_kubernetes: "run `kubectl delete pod`, and keep its volume claim",
    },
    ActionKind {
        name: "resume",
        meaning: "If the server runs, remove what blocks it. Do not start or restart it.",
        in_kubernetes: "do not delete the pod. `kubectl describe pod` shows its state and its host. If the pod does not exist, \
            scale its StatefulSet up again",
    },
    ActionKind {
        name: "resume_or_start",
        meaning: "The same, but start the server if it does not run.",
        in_kubernetes: "do not delete a pod that runs. `kubectl describe pod` shows why a pod does not run. If the pod does not exist, \
            scale its StatefulSet up again",
    },
    ActionKind {
        name: "save_on_host",
        meaning: "If the server replies on its own host and has keys, save it there, and copy the RDB file to a safe place.",
        in_kubernetes: "use `kubectl exec`, and copy the file from its volume with `kubectl cp`",
    },
    ActionKind {
        name: "start",
        meaning: "Start the server with its own data directory, unless it runs.",
        in_kubernetes: "Kubernetes starts it with its volume. `kubectl describe pod` shows what prevents the start. If the pod does \
            not exist, scale its StatefulSet up again",
    },
    ActionKind {
        name: "start_empty",
        meaning: "Move the data directory of a stopped server away, and start the server without it.",
        in_kubernetes: "mount each of its volume claims in another pod, and move the files into a new directory there. Then \
            delete the stopped pod",
    },
    ActionKind {
        name: "start_temporary_server",
        meaning: "Start a standalone server from the newest copy of each shard that has the keys, and run the commands for \
            it.",
        in_kubernetes: "start a separate pod with the copy, without the labels of the StatefulSet",
    },
    ActionKind {
        name: "start_with_old_volume",
        meaning: "Replace the server at the address of the node by one with the old volume of the node.",
        in_kubernetes: "free the old volume from the `uid` in its `claimRef`, and replace the new claim, as \"Work on pods\" in \
            the procedures shows",
    },
];
