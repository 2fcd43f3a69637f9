import { tryOrUndefined } from '../../../core/callback-results.ts';

/**
 * Maps keys to znode paths: `a/b` becomes `+a/=b`. An ephemeral znode cannot have children, so a key (`=`) and a folder
 * (`+`) of the same name are separate znodes. Names are escaped because ZooKeeper rejects some characters, `.` and
 * `..`.
 */
export class ZnodePaths {
  /** The store's root znode. */
  readonly root: string;

  /** A znode that is written to learn the current revision. */
  readonly syncPath: string;

  constructor(root: string) {
    this.root = root;
    this.syncPath = `${root}/now`;
  }

  /** The node of a key. */
  value(key: string): string {
    const { folder, name } = splitKey(key);
    return `${this.folder(folder)}/=${encodeURIComponent(name)}`;
  }

  /** Returns the znode of the folder that contains a key or prefix. */
  folder(prefix: string): string {
    const names = prefix.split('/').slice(0, -1);
    return this.root + names.map((name) => `/+${encodeURIComponent(name)}`).join('');
  }
}

/** Splits a key or prefix after its last slash. */
export function splitKey(key: string): { readonly folder: string; readonly name: string } {
  const end = key.lastIndexOf('/') + 1;
  return { folder: key.slice(0, end), name: key.slice(end) };
}

/** Parses a child znode's name as a value or a folder. Returns `null` for a znode that no store created. */
export function parseZnodeName(node: string): { readonly isFolder: boolean; readonly name: string } | null {
  const isFolder = node.startsWith('+');
  if (!isFolder && !node.startsWith('=')) return null;
  return tryOrUndefined(() => ({ isFolder, name: decodeURIComponent(node.slice(1)) })) ?? null;
}
