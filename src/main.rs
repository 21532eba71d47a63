//! The program `redis-cluster-exporter`.

fn main() -> std::process::ExitCode {
    redis_cluster_exporter::program::main()
}
