/**
 * The `file()` configuration source. It reads and parses a settings file, and watches it for changes. The `place` of a
 * setting or problem is its location for error messages, such as `config.yaml:3`.
 */
import { watch as watchFolder, type FSWatcher } from 'node:fs';
import { lstat, opendir, readlink, stat } from 'node:fs/promises';
import { basename, dirname, extname, join, parse, resolve, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { InvalidOptionError, isQuorateError } from '../../../core/errors.ts';
import { readTextFile } from '../../../core/node/text-file.ts';
import { checkOptionKeys } from '../../../core/options.ts';
import { reasonOf } from '../../../core/reason.ts';
import { Lifetime } from '../../../core/waiting/index.ts';
import { ConfigError } from '../config-error.ts';
import type { ConfigLayer, ConfigSource, ConfigSourceListener } from '../source.ts';
import { groupByName } from '../tree.ts';
import { definitionOf, parseDotenv, templateOf } from './dotenv.ts';
import { FileChanges } from './file-changes.ts';
import { parseJson } from './json.ts';
import { withLikelyCause, LineError, type ParsedFile } from './lines.ts';
import { parseToml } from './toml.ts';
import { checkVariables, variablesToSettings, type VariablesOptions } from './variables.ts';
import { parseYaml } from './yaml.ts';

/**
 * The maximum size of a settings file: 1 MiB, the limit of a Kubernetes ConfigMap. A larger file is unlikely to hold
 * settings.
 */
const MAX_BYTES = 1_048_576;

/** The format of a settings file. */
export type ConfigFormat = 'json' | 'yaml' | 'toml' | 'env';

/** Options of {@link file}. */
export interface FileOptions {
  /**
   * For `.env` files: variables with this prefix are settings, as in {@link environment}.
   *
   * @defaultValue `''`: all variables
   */
  readonly prefix?: string;
  /** For `.env` files: maps variables without the prefix to settings, as in {@link environment}. @defaultValue none */
  readonly names?: Readonly<Record<string, string>>;
  /** Whether the file may be missing. @defaultValue false, so that a wrong path is noticed */
  readonly optional?: boolean;
  /**
   * The format of the file.
   *
   * @defaultValue the format that the file name indicates: `.json`, `.jsonc`, `.yaml`, `.yml`, `.toml`, `.env`,
   * `.env.local`
   */
  readonly format?: ConfigFormat;
}

const FORMATS: Readonly<Record<string, ConfigFormat>> = {
  '.json': 'json',
  '.jsonc': 'json',
  '.yaml': 'yaml',
  '.yml': 'yaml',
  '.toml': 'toml',
  '.env': 'env',
};

/**
 * Reads settings from a file and watches it. JSON may have comments and trailing commas. YAML needs the package `yaml`,
 * and TOML needs `smol-toml`.
 *
 * A YAML key without a value is treated as absent, so an empty section overrides nothing. Write `null` or `{}` to keep
 * it. It is listed as ignored unless the schema names it.
 *
 * In a `.env` file, variables may refer to each other in any order. If a name is defined twice, a reference takes the
 * nearest definition above it, as in a shell. `PATH=${PATH}:/bin` extends the variable of an earlier line or source.
 * Values in single quotes are literal. A `#` directly after an unquoted value is rejected, since it would cut it.
 *
 * @throws InvalidOptionError
 */
export function file(path: string | URL, options: FileOptions = {}): ConfigSource {
  const name = path instanceof URL ? fileURLToPath(path) : path;
  if (typeof name !== 'string' || name === '') throw new InvalidOptionError('path', path, 'the path of a file');
  checkOptionKeys('file', options, 'prefix names optional format');
  const variables = checkVariables({ prefix: '', ...options });
  const isOptional = options.optional ?? false;
  const format = options.format ?? formatOf(name);
  const watchers = new Set<FileWatcher>();
  const changes = new FileChanges(async () => {
    for (const watch of watchers) await watch.refresh();
    return readTextFile(name, MAX_BYTES);
  });
  return {
    name,
    async read() {
      try {
        const text = await changes.read();
        // A full disk can leave an empty file. Accepting it would reset all its settings.
        if (text.trim() === '') throw fileError(name, 'the file is empty; if that is intended, add a comment to it');
        const { lineOf, ...layer } = await parseText(name, text, format, variables).catch((error: unknown) => {
          throw error instanceof LineError ? withLikelyCause(error, text) : error;
        });
        const placeOf = (at: readonly string[]): string | undefined => {
          const line = lineOf(at);
          return line === undefined ? undefined : `${name}:${line}`;
        };
        return { ...layer, placeOf, isFile: true, mustSettle: true } as ConfigLayer;
      } catch (error) {
        const isMissing = (error as { readonly code?: unknown }).code === 'ENOENT';
        if (isMissing && isOptional) return { values: {}, mustSettle: true };
        if (isMissing) throw fileError(name, 'the file does not exist; create it, or pass optional: true');
        if (isQuorateError(error, 'too-large')) throw fileError(name, `the file has more than ${MAX_BYTES} bytes`);
        if (isQuorateError(error, 'malformed')) throw fileError(name, reasonOf(error.cause));
        if (error instanceof LineError) throw fileError(`${name}:${error.line}`, error.message);
        throw error;
      }
    },
    watch(listener) {
      const events = changes.filterEvents(() => listener.changed());
      const watch = new FileWatcher(name, { changed: events.onEvent, failed: (error) => listener.failed(error) });
      watchers.add(watch);
      return () => {
        watchers.delete(watch);
        events.close();
        watch.close();
      };
    },
  };
}

function formatOf(name: string): ConfigFormat {
  const base = basename(name).toLowerCase();
  const format = base.startsWith('.env') ? 'env' : FORMATS[extname(base)];
  if (format !== undefined) return format;
  throw new InvalidOptionError('path', name, `a file that ends in ${Object.keys(FORMATS).join(', ')}; or pass format`);
}

function fileError(place: string, message: string): ConfigError {
  return new ConfigError([{ setting: '', message, place }]);
}

type ParsedLayer = ParsedFile & Omit<ConfigLayer, 'values'>;

const PARSERS = { json: parseJson, yaml: parseYaml, toml: parseToml };

async function parseText(
  path: string,
  text: string,
  format: ConfigFormat,
  options: VariablesOptions,
): Promise<ParsedLayer> {
  if (format !== 'env') return PARSERS[format](text);
  const parsed = parseDotenv(text);
  const definitions = groupByName(parsed.map((variable) => [variable.name, definitionOf(variable, path)]));
  const settings = variablesToSettings(
    Object.fromEntries(parsed.map((variable) => [variable.name, templateOf(variable)])),
    options,
  );
  return {
    ...settings,
    variables: Object.fromEntries(parsed.map(({ name, text }) => [name, text])),
    definitions,
    lineOf: (at) => definitions.get(settings.variableOf(at) ?? '')?.at(-1)?.line,
  };
}

/** The most symbolic links that an operating system follows in one path. */
const MAX_LINKS = 40;

interface WatchedFolder {
  readonly folder: string;
  /** If set, only events for this lowercase name are reported. */
  readonly onlyName?: string;
}

/**
 * Watches every folder in which the file can be replaced: editors rename a new file over it, and Kubernetes and deploy
 * tools swap symbolic links. All events in these folders are reported; the caller rereads the file to see whether it
 * changed.
 */
export class FileWatcher {
  readonly #path: string;
  readonly #listener: ConfigSourceListener;
  /**
   * One watcher per folder. The key includes the inode as well as the path, so that a replaced folder gets a new
   * watcher.
   */
  readonly #watchers = new Map<string, FSWatcher>();
  readonly #lifetime = new Lifetime('the file watcher');

  constructor(path: string, listener: ConfigSourceListener) {
    this.#path = resolve(path);
    this.#listener = listener;
  }

  /** Resolves the folders again and updates the watchers. Call it before each read, so that no change is missed. */
  async refresh(): Promise<void> {
    // A folder created while the watchers were being opened fires no event, so repeat until no new folder appears.
    for (let i = 0; i < MAX_LINKS && !this.#lifetime.isClosed; i++) {
      const folders = await foldersOf(this.#path);
      // Reopen all watchers: a recreated folder may reuse the inode number, while its old watcher no longer fires.
      if (i === 0) this.#unwatch();
      if (!this.#syncWatchers(folders)) return;
    }
  }

  /** Watches these folders and no others; returns whether there were new ones. */
  #syncWatchers(folders: ReadonlyMap<string, WatchedFolder>): boolean {
    if (this.#lifetime.isClosed) return false;
    const opened = Array.from(folders).filter(([key, folder]) => !this.#watchers.has(key) && this.#open(key, folder));
    for (const [key, watcher] of this.#watchers) {
      if (folders.has(key)) continue;
      this.#watchers.delete(key);
      watcher.close();
    }
    return opened.length > 0;
  }

  /**
   * Starts a watcher. Returns whether to resolve the folders again: true if the folder is now watched or was just
   * deleted.
   */
  #open(key: string, { folder, onlyName }: WatchedFolder): boolean {
    try {
      const watcher = watchFolder(folder, { persistent: false }, (_, name) => {
        if (onlyName === undefined || name === null || name.toLowerCase() === onlyName) this.#listener.changed();
      });
      this.#watchers.set(key, watcher);
      watcher.on('error', (error) => {
        this.#watchers.delete(key);
        watcher.close();
        this.#listener.failed(error);
      });
      return true;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return true;
      this.#listener.failed(error); // for example, the operating system's limit on watches was reached
      return false;
    }
  }

  close(): void {
    void this.#lifetime.close();
    this.#unwatch();
  }

  #unwatch(): void {
    for (const watcher of this.#watchers.values()) watcher.close();
    this.#watchers.clear();
  }
}

/**
 * The folder of a file, and the folder of each symbolic link on its path. For a missing path, the nearest existing
 * folder.
 */
async function foldersOf(path: string): Promise<ReadonlyMap<string, WatchedFolder>> {
  const folders = new Map<string, WatchedFolder>();
  let target = path;
  for (let i = 0; i < MAX_LINKS; i++) {
    const end = await walkToLink(target);
    const folder = dirname(end.at);
    const stats = await stat(folder).catch(() => null);
    if (stats !== null) folders.set(`${folder} ${stats.dev}:${stats.ino}`, { folder });
    // Windows reports the rename of a folder only to the watchers of its parent.
    if (process.platform === 'win32' && (await canList(dirname(folder))))
      folders.set(`parent of ${folder}`, { folder: dirname(folder), onlyName: basename(folder).toLowerCase() });
    if (end.target === null) break;
    target = end.target;
  }
  return folders;
}

async function canList(folder: string): Promise<boolean> {
  const handle = await opendir(folder).catch(() => null);
  await handle?.close();
  return handle !== null;
}

/**
 * Walks a path up to its first symbolic link, its first missing component, or its end. Returns the path where it
 * stopped (`at`) and, for a link, the whole path with that link resolved (`target`).
 */
async function walkToLink(path: string): Promise<{ readonly at: string; readonly target: string | null }> {
  const { root } = parse(path);
  const names = path.slice(root.length).split(sep);
  let at = root;
  for (const [i, name] of names.entries()) {
    at = join(at, name);
    const stats = await lstat(at).catch(() => null);
    if (stats === null) break;
    if (!stats.isSymbolicLink()) continue;
    return { at, target: resolve(dirname(at), await readlink(at), ...names.slice(i + 1)) };
  }
  return { at, target: null };
}
