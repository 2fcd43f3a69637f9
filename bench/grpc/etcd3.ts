import { Etcd3 } from 'etcd3';
import type { Contender } from '../rpc/contender.ts';

/** The number of keys that 64 clients write in the `coordination` suite. */
const KEYS = 64_000;

/** Puts through `etcd3`. Its servers are in `stores.ts`. */
export const etcd3: Contender = {
  serve: () => Promise.reject(new Error('etcd3 is only a client')),
  async connect(hosts) {
    const { kv } = new Etcd3({ hosts, grpcOptions: { 'grpc.enable_http_proxy': 0 } });
    let puts = 0;
    return {
      warmUpMs: 30_000, // the three members need about 20,000 puts for JIT warm-up
      call: (text) => kv.put({ key: Buffer.from(`k/${puts++ % KEYS}`), value: Buffer.from(text) }),
    };
  },
};
