import { builds, compare, Contender } from '../compare/contender.ts';
import type { Setup } from '../coordination/subject.ts';
import type { Suite } from '../harness.ts';
import { Etcd } from '../peers/etcd-load/run.ts';

/*
 * Puts of 128 bytes, and uncontended locks: on three embedded members compared with etcd, and in both stores on
 * PostgreSQL.
 */

export { SHORT_ROUNDS as defaults } from '../compare/contender.ts';

const program = new URL('../coordination/subject.ts', import.meta.url);

const ON_MEMBERS = [
  { load: 'put, 1 client', perSecond: 800, priming: 30 },
  { load: 'put, 64 clients', perSecond: 8000, priming: 10 },
  { load: 'lock and unlock, 1 client', perSecond: 400, priming: 10 },
  { load: 'lock and unlock, 16 clients', perSecond: 1500 },
];
const ON_POSTGRES = [
  { load: 'put, 1 caller', perSecond: 400, priming: 30 },
  { load: 'put, 64 callers', perSecond: 3000 },
  { load: 'lock and unlock, 64 callers', perSecond: 1000 },
];
const PROCESSES = { load: 'put, 8 processes', perSecond: 1000 };

const suite: Suite = async () => {
  const etcd = await Etcd.prepare();
  const peers = etcd === null ? [] : [new Contender<Setup>(program, 'etcd', etcd)];
  return [
    ...compare('three members', ON_MEMBERS, [...builds<Setup>(program, 'embedded'), ...peers]),
    ...compare('connectPostgres', [...ON_POSTGRES, PROCESSES], builds<Setup>(program, 'connectPostgres')),
    ...compare('sqlStore', ON_POSTGRES, builds<Setup>(program, 'sqlStore')),
  ];
};

export default suite;
