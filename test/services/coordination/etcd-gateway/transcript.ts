import { createHash } from 'node:crypto';
import { fileURLToPath } from 'node:url';
import { seededRandom } from '../../../../src/entries/core.ts';
import { LEASES, RandomRequests } from './random-requests.ts';
import { calls, edgeCalls, type GatewayCall } from './requests.ts';

/** The transcript of a real etcd. `twin.system.test.ts` checks it, and rewrites it with `--update`. */
export const RECORDED = fileURLToPath(new URL('answers-of-etcd.txt', import.meta.url));

/** Fields that differ between any two servers. */
const SERVER_FIELDS = ['cluster_id', 'member_id', 'raft_term'];

/** Parses a response, omitting the headers of transaction steps and the fields in `dropped`. */
export function parse(text: string, dropped: readonly string[] = []): unknown {
  return JSON.parse(text, (name, value: unknown) => {
    if (SERVER_FIELDS.includes(name) || dropped.includes(name)) return undefined;
    return name.startsWith('response_') ? { ...(value as object), header: undefined } : value;
  });
}

/** JSON with sorted fields, or its hash if it is long. */
function canonicalJson(answer: unknown): string {
  const text = JSON.stringify(answer, (_, value: unknown) => {
    if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
    return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
  });
  return text.length > 1000 ? createHash('sha256').update(text).digest('hex') : text;
}

/** Sends the hand-picked requests and a seeded random sequence to a new store. Returns one line per response. */
export async function recordTranscript(post: (path: string, body: string) => Promise<Response>): Promise<string> {
  const random = new RandomRequests(seededRandom(1));
  let transcript = '';
  async function ask([path, body]: GatewayCall): Promise<void> {
    const response = await post(path, typeof body === 'string' ? body : JSON.stringify(body));
    const answers = (await response.text())
      .trim()
      .split('\n')
      .map((line) => parse(line));
    random.revision = Number((answers[0] as { header?: { revision: string } }).header?.revision ?? random.revision);
    transcript += `${path} ${response.status} ${answers.map(canonicalJson).join(' ')}\n`;
  }
  for (const call of [...calls, ...edgeCalls]) await ask(call);
  await ask(['kv/deleterange', { key: 'AA==', range_end: 'AA==' }]);
  for (const ID of LEASES) {
    await ask(['lease/revoke', { ID }]);
    await ask(['lease/grant', { ID, TTL: 3600 }]);
  }
  for (let left = 200; left > 0; left--) await ask(random.next());
  return transcript;
}
