//! The real nodes that the scenarios run against.

use std::process::Stdio;
use std::sync::LazyLock;

use tests::{Api, Server, Start, TIMEOUT, free_port};
use tokio::runtime::{Builder, Runtime};

/// Pooled connections outlive a test, so they cannot belong to its runtime.
pub(super) static RUNTIME: LazyLock<Runtime> = LazyLock::new(|| {
    Builder::new_multi_thread().worker_threads(1).enable_all().build().expect("a runtime")
});

/// Waits for a future, also on a thread that runs tasks.
pub(super) fn block_on<T: Send>(future: impl Future<Output = T> + Send) -> T {
    std::thread::scope(|scope| scope.spawn(|| RUNTIME.block_on(future)).join()).expect("it ends")
}

/// A `scaidrived` process with two users.
pub(super) struct Node {
    server: Server,
    home: tempfile::TempDir,
    /// Owns the shares, and makes the changes that come from the server.
    pub(super) owner: Api,
    /// The user of the clients under test.
    pub(super) member: Api,
}

impl Node {
    pub(super) fn start() -> Self {
        let home = tempfile::tempdir().expect("a folder");
        let mut start = Start::at(&home.path().join("data")).without_search();
        [start.listen, start.cluster_listen] =
            [(); 2].map(|()| format!("127.0.0.1:{}", free_port("127.0.0.1")));
        let server = start.ready();
        // Only an administrator may set quotas.
        server.command(&["user", "add", "owner@example.com", "--role", "tenant_admin"]);
        let [owner, member] = ["owner@example.com", "ann@example.com"]
            .map(|email| Api::new(&server.url, &server.token(email), TIMEOUT));
        Self { server, home, owner, member }
    }

    /// Returns the node of all tests that need none of their own.
    #[expect(clippy::disallowed_types, reason = "only a process can clean up after this one")]
    pub(super) fn shared() -> &'static Self {
        static SHARED: LazyLock<(Node, std::process::Child)> = LazyLock::new(|| {
            let node = Node::start();
            // A static is never dropped. The shell's input closes however this process ends.
            let script = r#"trap '' INT TERM; read line; kill -9 "$0"; sleep 1; rm -rf "$1""#;
            let mut shell = std::process::Command::new("sh");
            shell.args(["-c", script, &node.server.pid().to_string()]).arg(node.home.path());
            shell.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
            (node, shell.spawn().expect("a shell"))
        });
        &SHARED.0
    }

    fn backups(&self) -> String {
        self.home.path().join("backups").display().to_string()
    }

    pub(super) fn back_up(&self) {
        self.server.back_up(&self.backups());
    }

    /// Replaces the node with one that is restored from the backup, at the same address.
    #[must_use]
    pub(super) fn restore(self) -> Self {
        let (backups, data_dirs) = (self.backups(), vec![self.home.path().join("restored")]);
        let start = Start { data_dirs, ..self.server.kill() };
        let restored = start.restore(&backups);
        assert_eq!(restored.code, Some(0), "{}", restored.errors);
        let server = start.ready();
        Self { server, ..self }
    }
}
