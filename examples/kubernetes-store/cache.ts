/** Reads the objects as Kubernetes clients do: through the API server's watch cache. */
import type { ApiServer } from './api-server.ts';
import { PATH, parseStep, type ConfigMap } from './objects.ts';
import type { Change } from './verdict.ts';
import { jsonLines, type WatchSource } from './watch.ts';

type WatchEvent =
  | { readonly type: 'ADDED' | 'MODIFIED' | 'DELETED' | 'BOOKMARK'; readonly object: ConfigMap }
  | { readonly type: 'ERROR'; readonly object: { readonly code: number } };

const GONE = 410;

/** Lists the objects at `revision` or later. */
export async function listCache(api: Pick<ApiServer, 'get'>, revision: number): Promise<Change[]> {
  const text = await api.get(`${PATH}?resourceVersion=${revision}&resourceVersionMatch=NotOlderThan`);
  return (JSON.parse(text) as { readonly items: readonly ConfigMap[] }).items.map(changeOf);
}

/** Returns the resource version of a fresh list. */
export async function currentRevision(api: Pick<ApiServer, 'get'>): Promise<number> {
  return Number((JSON.parse(await api.get(`${PATH}?limit=1`)) as ConfigMap).metadata.resourceVersion);
}

/** Streams events from the watch cache. After a 410 it relists, like client-go, but uses only the list's revision. */
export function cacheEvents(api: Pick<ApiServer, 'get' | 'open'>): WatchSource {
  return async function* (after) {
    const answer = await api.open('GET', `${PATH}?watch=1&allowWatchBookmarks=true&resourceVersion=${after}`);
    if (answer.statusCode !== 200) return void answer.destroy();
    for await (const { type, object } of jsonLines<WatchEvent>(answer)) {
      if (type === 'ERROR') {
        if (object.code === GONE) yield { resumeAfter: await currentRevision(api) };
        return;
      }
      const change = changeOf(object);
      if (type === 'BOOKMARK') yield { bookmark: change.revision };
      else yield type === 'DELETED' ? { ...change, step: 'deleted' } : change;
    }
  };
}

function changeOf({ metadata, data }: ConfigMap): Change {
  return { name: metadata.name, step: parseStep(data?.text), revision: Number(metadata.resourceVersion) };
}
