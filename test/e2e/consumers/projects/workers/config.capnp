using Workerd = import "/workerd/workerd.capnp";

const config :Workerd.Config = (
  services = [
    (name = "main", worker = (
      modules = [(name = "worker", esModule = embed "bundle.js")],
      compatibilityDate = "2026-10-01",
      globalOutbound = "upstream",
    )),
    (name = "upstream", worker = (
      modules = [(name = "upstream", esModule = embed "upstream.js")],
      compatibilityDate = "2026-10-01",
    )),
  ],
  sockets = [(name = "http", address = "127.0.0.1:0", http = (), service = "main")],
);
