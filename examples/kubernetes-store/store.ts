/** Reads the objects directly from the members through the etcd JSON gateway, bypassing the API server. */
import type { Members } from './members.ts';
import { PREFIX, parseStep } from './objects.ts';
import type { Change } from './verdict.ts';
import { jsonLines, type WatchSource } from './watch.ts';

interface KeyValue {
  readonly key: string;
  readonly value?: string;
  readonly mod_revision: string;
}

interface WatchAnswer {
  readonly result: {
    readonly events?: readonly { readonly type?: 'DELETE'; readonly kv: KeyValue }[];
    readonly canceled?: boolean;
    readonly compact_revision?: string;
  };
}

/** `0` is the character after `/`. */
const RANGE = { key: btoa(PREFIX), range_end: btoa(PREFIX.replace(/\/$/, '0')) };

const TIMEOUT_MS = 20_000;

/** Lists a member's local copy at exactly `revision`. Rejects if that revision is not reached yet or is compacted. */
export async function listMember(url: string, revision: number): Promise<Change[]> {
  const request = { ...RANGE, revision, serializable: true };
  const answer = await post(`${url}/v3/kv/range`, request, AbortSignal.timeout(TIMEOUT_MS));
  return ((await answer.json()) as { readonly kvs?: readonly KeyValue[] }).kvs?.map(changeOf) ?? [];
}

/** Watches at the leader, so that each kill breaks the stream. */
export function storeEvents(members: Pick<Members, 'urls' | 'leader'>): WatchSource {
  return async function* (after) {
    const url = members.urls.get(await members.leader())!;
    const { body } = await post(`${url}/v3/watch`, { create_request: { ...RANGE, start_revision: after + 1 } });
    for await (const { result } of jsonLines<WatchAnswer>(body as unknown as AsyncIterable<Uint8Array>)) {
      for (const { type, kv } of result.events ?? []) {
        yield type === 'DELETE' ? { ...changeOf(kv), step: 'deleted' } : changeOf(kv);
      }
      if (result.compact_revision !== undefined) yield { resumeAfter: Number(result.compact_revision) - 1 };
      if (result.canceled === true) return;
    }
  };
}

async function post(url: string, body: object, signal: AbortSignal | null = null): Promise<Response> {
  const answer = await fetch(url, { method: 'POST', redirect: 'manual', body: JSON.stringify(body), signal });
  if (answer.ok) return answer;
  throw new Error(`${url} answered ${await answer.text()}`);
}

function changeOf({ key, value = '', mod_revision: revision }: KeyValue): Change {
  return { name: atob(key).slice(PREFIX.length), step: parseStep(atob(value)), revision: Number(revision) };
}
