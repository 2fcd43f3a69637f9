/** Reads and lists a store's keys in the ZooKeeper tree, where each `/` of a key starts a nested folder znode. */
import { StoredEntry, type Entry } from '../entry.ts';
import type { Listing } from '../store.ts';
import { cleanUpFolder } from './empty-folders.ts';
import type { Stat, Watcher } from './load.ts';
import { EMPTY, revisionOf, type ZnodeRequests } from './nodes.ts';
import { parseZnodeName, splitKey, type ZnodePaths } from './paths.ts';

/** The context for reading keys. */
export interface ZnodeReader {
  readonly nodes: ZnodeRequests;
  readonly paths: ZnodePaths;
  /** Called with each path that is read. Returns the watcher to notify of its next change. */
  readonly watch?: ((path: string) => Watcher) | undefined;
  /** The keys that a listing reads. @defaultValue all */
  readonly onlyKeys?: ReadonlySet<string> | undefined;
}

/** A key or folder that has not been read yet. A folder ends with a slash, so that it sorts like the keys inside it. */
interface Child {
  readonly key: string;
  readonly isFolder: boolean;
}

/** How many requests a listing sends at once: other calls wait behind them. */
const READ_CONCURRENCY = 256;

/** Reads the entry of a key, or `null` if it does not exist. */
export async function readEntry({ nodes, paths, watch }: ZnodeReader, key: string): Promise<Entry | null> {
  const path = paths.value(key);
  const answer = await nodes.read(path, watch?.(path));
  return answer === null ? null : new StoredEntry(key, answer[0] ?? EMPTY, revisionOf(answer[1]));
}

/**
 * Lists the first entries under a prefix. Walks the tree in key order, so that the number of requests depends on the
 * limit, and cleans up empty folders on the way.
 *
 * @param syncStat - the stat of a znode that was just written
 */
export async function listEntries(
  reader: ZnodeReader,
  prefix: string,
  limit: number,
  syncStat: Stat,
): Promise<Listing> {
  const entries: Entry[] = [];
  const stack = (await readChildren(reader, prefix)).children.reverse();
  let emptyFolders = 0;
  const expand = async (child: Child): Promise<readonly Child[]> => {
    if (!child.isFolder) return [child];
    const { children, path, stat } = await readChildren(reader, child.key);
    if (children.length === 0) emptyFolders++;
    if (stat?.numChildren === 0) await cleanUpFolder(reader.nodes, { folder: child.key, path, stat }, syncStat);
    return children;
  };
  while (stack.length > 0 && entries.length < limit) {
    const needed = limit - entries.length;
    // Read further ahead after empty folders, since more are likely to follow.
    const batch = stack.splice(-Math.min(needed + emptyFolders, READ_CONCURRENCY)).reverse();
    const firstFolder = batch.findIndex(({ isFolder }) => isFolder);
    const keys = batch.splice(0, Math.min(firstFolder < 0 ? batch.length : firstFolder, needed));
    // Read the leading keys, and replace the remaining folders with their children. With a limit, the folders wait for
    // the next iteration, because the keys alone may reach the limit.
    const [readEntries, rest] = await Promise.all([
      Promise.all(keys.filter(({ key }) => reader.onlyKeys?.has(key) ?? true).map(({ key }) => readEntry(reader, key))),
      keys.length > 0 && limit < Infinity ? batch : Promise.all(batch.map(expand)),
    ]);
    for (const entry of readEntries) if (entry !== null) entries.push(entry);
    for (const child of rest.flat().reverse()) stack.push(child);
  }
  const revision = entries.reduce(
    (last, entry) => (entry.revision > last ? entry.revision : last),
    revisionOf(syncStat),
  );
  return { entries, revision };
}

/** Lists the direct children of a prefix's folder that start with the prefix, in order. */
async function readChildren(
  { nodes, paths, watch }: ZnodeReader,
  prefix: string,
): Promise<{ readonly children: Child[]; readonly path: string; readonly stat: Stat | undefined }> {
  const { folder, name: namePrefix } = splitKey(prefix);
  const path = paths.folder(folder);
  const watcher = watch?.(path);
  let answer = await nodes.children(path, watcher);
  // If the folder does not exist, watch for its creation with `stat`. If it was created between the two requests, list
  // it again.
  while (answer === null && watcher !== undefined && (await nodes.stat(path, watcher)) !== null) {
    answer = await nodes.children(path, watcher);
  }
  const children: Child[] = [];
  for (const node of answer?.[0] ?? []) {
    const { isFolder = false, name } = parseZnodeName(node) ?? {};
    if (name?.startsWith(namePrefix) === true)
      children.push({ key: `${folder}${name}${isFolder ? '/' : ''}`, isFolder });
  }
  return { children: children.sort((a, b) => (a.key < b.key ? -1 : 1)), path, stat: answer?.[1] };
}
