import { expect, it } from 'vitest';
import { parseStoreCommand } from '../../../src/tools/cli/store/arguments.ts';
import type { StartCommand } from '../../../src/tools/cli/store/cluster-arguments.ts';
import { resolvePod } from '../../../src/tools/cli/store/stateful-set.ts';

const START = 'cluster start --id a --directory d';
const POD = 'cluster start --directory d --stateful-set';

it.each<[string, object]>([
  ['lock job -- run', { ttlMs: 15_000, waitMs: Infinity, graceMs: 5000, unsafe: false }],
  ['lock job --ttl 2.5 --wait 3 --grace 7 --unsafe -- run', { ttlMs: 2500, waitMs: 3000, graceMs: 7000, unsafe: true }],
  ['elect job -- run --ttl 1 -- x', { type: 'elect', ttlMs: 15_000, command: ['run', '--ttl', '1', '--', 'x'] }],
  [START, { join: false, rejoin: false, moved: false, http: null, etcdPort: null, maxBytes: null }],
  [START, { store: { members: { a: 'a:1', b: 'b:2', c: 'c:3' } } }],
  [`${START} --join`, { join: true, rejoin: false, moved: false }],
  [`${START} --failback b`, { failback: 'b' }],
  [`${START} --moved`, { join: false, rejoin: false, moved: true }],
  [
    `${START} --http-port 80 --allow-host x --allow-host y`,
    { http: { host: '127.0.0.1', port: 80 }, hosts: ['x', 'y'] },
  ],
  [`${POD} app:4200 --founders 5`, { statefulSet: { service: 'app', port: 4200, founders: 5 } }],
  [
    `${POD} app.shop --secret-file s --cluster c`,
    { statefulSet: { domain: 'app.shop' }, store: { secretFile: 's', cluster: 'c' } },
  ],
  ['cluster add d=d:4', { operation: { id: 'd', address: 'd:4', learner: false, force: false } }],
  [`${START} --rejoin --listen x:9 --max-bytes 77`, { join: false, rejoin: true, listen: 'x:9', maxBytes: 77 }],
  [`${START} --group streams --max-keys 77`, { service: 'streams', maxKeys: 77 }],
  [`${START} --group jobs --key-file k`, { service: 'jobs', keys: { file: 'k', acceptPlain: false } }],
  [`${START} --key-file k --accept-plain`, { service: 'store', keys: { acceptPlain: true } }],
  [`${START} --http-port 80 --payloads none`, { http: { payloads: 'none' } }],
  [`${START} --http-port 80 --http-host x --token-file t`, { http: { host: 'x' }, tokenFile: 't' }],
  [
    `${START} --etcd-port 9 --etcd-cert-file c --etcd-key-file k --etcd-ca-file a`,
    { etcd: { tls: { cert: 'c', key: 'k', ca: 'a' } } },
  ],
  ['kv get k --secret-file s --cluster c', { store: { secretFile: 's', cluster: 'c' } }],
  ['kv get k --store etcd://x', { store: { url: 'etcd://x' } }],
  ['cluster add d=d:4 --learner', { operation: { learner: true, force: false } }],
  ['cluster transfer c --group jobs', { store: { group: 'jobs' }, operation: { to: 'c' } }],
  ['cluster remove b --force', { operation: { id: 'b', force: true } }],
])('parses quorate %s as %j', (line, meaning) => {
  expect(parseStoreCommand(line.split(' '), { QUORATE_MEMBERS: 'a=a:1,b=b:2,c=c:3' })).toMatchObject(meaning);
});

it('reads the cluster name from QUORATE_CLUSTER unless --cluster is given', () => {
  const parse = (...flags: string[]) =>
    parseStoreCommand(['kv', 'list', ...flags], { QUORATE_MEMBERS: 'a=a:1', QUORATE_CLUSTER: 'x' });
  expect([parse(), parse('--cluster', 'y')]).toMatchObject([{ store: { cluster: 'x' } }, { store: { cluster: 'y' } }]);
});

it.each([
  ['kv put k two words', 'takes a key and a value'],
  ['kv delete a b', 'takes one key'],
  ['kv get k --store etcd://x --cluster c', '--cluster works only with --member'],
  ['kv get k --member a=', 'must be ID=HOST:PORT'],
  ['lock -- run', 'needs a name'],
  ['lock a b -- run', 'takes one name'],
  ['cluster remove a b', 'takes one ID'],
  ['cluster backup ', 'takes one TARGET'],
  ['cluster start --id a', '--directory must say'],
  ['cluster start --id z --directory d', 'must name this member too'],
  [`${START} join`, 'takes options only'],
  [`${START} --store etcd://x`, 'not with --store'],
  [`${START} --token-file t`, 'need --http-port or --etcd-port'],
  [`${START} --allow-host x`, 'need --http-port or --etcd-port'],
  [`${START} --http-host x`, '--http-host needs --http-port'],
  [`${START} --payloads none`, '--payloads needs --http-port'],
  [`${START} --http-port 80 --payloads some`, 'must be all, dead or none'],
  [`${START} --http-port 80 --payloads all`, 'needs --token-file'],
])('quorate %s is a usage error', (line, message) => {
  expect(() => parseStoreCommand(line.split(' '), { QUORATE_MEMBERS: 'a=a:1' })).toThrow(message);
});

it('`resolvePod` derives the member id and the initial members from the StatefulSet pod name', async () => {
  const call = parseStoreCommand(`${POD} app.test --secret-file s`.split(' '), {}) as StartCommand;
  expect(await resolvePod({ ...call, statefulSet: { ...call.statefulSet, pod: 'app-4' } })).toMatchObject({
    id: 'app-4',
    store: { secretFile: 's', members: { 'app-2': 'app-2.app.test:4100', 'app-4': 'app-4.app.test:4100' } },
  });
});
