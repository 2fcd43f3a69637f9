import { basename, extname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { checkBoolean, checkOptionKeys, InvalidOptionError, isQuorateError, reasonOf } from '../../core/index.js';
import { ConfigError } from '../config-error.js';
import type { ConfigLayer, ConfigSource } from '../source.js';
import { parseDotenv } from './dotenv.js';
import { FileWatch } from './file-watch.js';
import { parseJson } from './json.js';
import { LineError, type ParsedFile } from './lines.js';
import { readTextFile } from './text-file.js';
import { parseToml } from './toml.js';
import { checkVariables, settingsOf, type VariablesOptions } from './variables.js';
import { parseYaml } from './yaml.js';

/** As much as a ConfigMap of Kubernetes may have; what is larger is data, not settings. */
const MAX_BYTES = 1_048_576;

/** How the settings of a file are written. */
export type ConfigFormat = 'json' | 'yaml' | 'toml' | 'env';

/** Options of {@link file}. */
export interface FileOptions {
  /** For `.env`: variables that begin so are settings, as for {@link environment}. @defaultValue `''`: all are */
  readonly prefix?: string;
  /** For `.env`: settings of other variables, as for {@link environment}. @defaultValue none */
  readonly names?: Readonly<Record<string, string>>;
  /** Whether the file may be missing. @defaultValue false: a wrong path would go unnoticed */
  readonly optional?: boolean;
  /** @defaultValue by the end of its name: `.json`, `.jsonc`, `.yaml`, `.yml`, `.toml`, `.env`, `.env.local` */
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
 * Settings of a file, which is watched. JSON may have comments and trailing commas. YAML needs the package `yaml`, and TOML `smol-toml`.
 *
 * @throws InvalidOptionError
 */
export function file(path: string | URL, options: FileOptions = {}): ConfigSource {
  const name = path instanceof URL ? fileURLToPath(path) : path;
  if (typeof name !== 'string' || name === '') throw new InvalidOptionError('path', path, 'the path of a file');
  checkOptionKeys('file', options, 'prefix names optional format');
  const variables = checkVariables({ prefix: '', ...options });
  const isOptional = checkBoolean('optional', options.optional ?? false);
  const format = options.format ?? formatOf(name);
  const watches = new Set<FileWatch>();
  return {
    name,
    async read() {
      try {
        for (const watch of watches) await watch.renew();
        const text = await readTextFile(name, MAX_BYTES);
        // A full disk leaves such files. Read as no settings, it would undo them all.
        if (text.trim() === '') throw refused(name, 'the file is empty; if that is meant, write a comment into it');
        const { lineOf, ...layer } = await parse(text, format, variables);
        const placeOf = (at: readonly string[]): string | undefined => {
          const line = lineOf(at);
          return line === undefined ? undefined : `${name}:${line}`;
        };
        return { ...layer, placeOf } as ConfigLayer;
      } catch (error) {
        const isMissing = (error as { readonly code?: unknown }).code === 'ENOENT';
        if (isMissing && isOptional) return { values: {} };
        if (isMissing) throw refused(name, 'the file is not there; create it, or pass optional: true');
        if (isQuorateError(error, 'too-large')) throw refused(name, `the file has more than ${MAX_BYTES} bytes`);
        if (isQuorateError(error, 'malformed')) throw refused(name, reasonOf(error.cause));
        if (error instanceof LineError) throw refused(`${name}:${error.line}`, error.message);
        throw error;
      }
    },
    watch(listener) {
      const watch = new FileWatch(name, listener);
      watches.add(watch);
      return () => {
        watches.delete(watch);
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

function refused(place: string, message: string): ConfigError {
  return new ConfigError([{ setting: '', message, place }]);
}

type ParsedLayer = ParsedFile & Pick<ConfigLayer, 'variables'>;

const PARSERS = { json: parseJson, yaml: parseYaml, toml: parseToml };

async function parse(text: string, format: ConfigFormat, options: VariablesOptions): Promise<ParsedLayer> {
  if (format !== 'env') return await PARSERS[format](text);
  const written = parseDotenv(text);
  const variables = Object.fromEntries(Array.from(written, ([variable, { text: value }]) => [variable, value]));
  const { values, variableOf } = settingsOf(variables, options);
  return { values, variables, lineOf: (path) => written.get(variableOf(path) ?? '')?.line };
}
