/**
 * Converts environment variables to settings, for the `environment()` source and for `.env` files. In error messages,
 * the location (`place`) of such a setting is the name of its variable.
 */
import { InvalidOptionError } from '../../../core/errors.ts';
import { checkOptionKeys } from '../../../core/options.ts';
import { splitName, type ConfigProblem } from '../config-error.ts';
import type { ConfigSource, ConfigValues } from '../source.ts';
import { isGroup, pathKey, type Path } from '../tree.ts';

/** Which variables are settings. */
export interface VariablesOptions {
  /**
   * Variables with this prefix are settings: with `SHOP_`, `SHOP_DATABASE__MAX_SIZE` sets `database.maxSize`. A double
   * `_` separates nested names. Each name is converted to the spelling that the schema uses.
   *
   * @defaultValue none: only the variables listed in `names` are settings
   */
  readonly prefix?: string;
  /** Maps variables without the prefix to settings: `{ DATABASE_URL: 'database.url' }`. @defaultValue none */
  readonly names?: Readonly<Record<string, string>>;
}

/** The settings that variables define, and a lookup from setting to variable name. */
interface SettingVariables {
  readonly values: ConfigValues;
  readonly variableOf: (path: Path) => string | undefined;
  /** The variables that define a setting again, such as both `no_proxy` and `NO_PROXY`. */
  readonly conflicts: readonly ConfigProblem[];
  readonly isShared: boolean;
}

/** Validates the options `prefix` and `names`. @throws InvalidOptionError */
export function checkVariables(options: VariablesOptions): VariablesOptions {
  const { prefix, names = {} } = options;
  for (const [variable, setting] of Object.entries(names))
    if (typeof setting !== 'string' || setting === '')
      throw new InvalidOptionError(`names.${variable}`, setting, "the name of a setting, such as 'database.url'");
  return { ...(prefix !== undefined && { prefix }), names };
}

/** Converts variables to settings by their names. @throws ConfigError for a name with too many levels */
export function variablesToSettings(
  variables: Readonly<Record<string, string | undefined>>,
  { prefix, names = {} }: VariablesOptions,
): SettingVariables {
  const conflicts: ConfigProblem[] = [];
  const values = newGroup();
  const variableByPath = new Map<string, string>();
  for (const [variable, text] of Object.entries(variables)) {
    const path = pathOf(variable, prefix, names);
    if (text === undefined || path === null) continue;
    variableByPath.set(pathKey(path), variable);
    if (setIfAbsent(values, path, text)) continue;
    const message = 'is set twice, or both as a value and as an object; remove one of the variables';
    conflicts.push({ setting: path.join('.'), message, place: variable });
  }
  return { values, variableOf: (path) => variableByPath.get(pathKey(path)), conflicts, isShared: prefix === '' };
}

/** Creates an object without a prototype, so that names such as `constructor` are ordinary keys. */
function newGroup(): Record<string, unknown> {
  return Object.create(null) as Record<string, unknown>;
}

/** Sets the value at a path. Returns false if that conflicts with an existing value. */
function setIfAbsent(group: Record<string, unknown>, [name = '', ...rest]: Path, value: string): boolean {
  if (rest.length > 0) {
    const inner = (group[name] ??= newGroup());
    return isGroup(inner) && setIfAbsent(inner, rest, value);
  }
  if (name in group) return false;
  group[name] = value;
  return true;
}

function pathOf(variable: string, prefix: string | undefined, names: Readonly<Record<string, string>>): Path | null {
  if (Object.hasOwn(names, variable)) return splitName(names[variable]!, '.', variable);
  // Match the prefix case-insensitively: names may be lower case on Windows, or when typed by hand.
  if (prefix === undefined || !variable.toLowerCase().startsWith(prefix.toLowerCase())) return null;
  const name = prefix === '' ? variable : variable.slice(prefix.length).replace(/^_+/, '');
  const path = splitName(name, '__', 'a variable').map(camelCase);
  return path.includes('') ? null : path;
}

function camelCase(words: string): string {
  return words.toLowerCase().replace(/(?<=[^_])_+(\w)/g, (_, letter: string) => letter.toUpperCase());
}

/** Options of {@link environment}. */
export interface EnvironmentOptions extends VariablesOptions {
  /** The environment variables to read. @defaultValue `process.env` */
  readonly variables?: Readonly<Record<string, string | undefined>>;
}

/**
 * Reads settings from environment variables. Any source can then refer to a variable, as in `${HOME}`. The service
 * variables that Kubernetes sets are not read as settings, unless `names` lists them. References can use them,
 * but `${REDIS_PORT:-6379}` takes its default instead of Kubernetes' `tcp://…` address.
 *
 * The keys of a record keep their spelling, and variables are matched against them: `SHOP_TENANTS__BIG_CORP__MAX_SIZE`
 * changes the tenant `big-corp`.
 *
 * @throws InvalidOptionError
 */
export function environment(options: EnvironmentOptions = {}): ConfigSource {
  checkOptionKeys('environment', options, 'prefix names variables');
  const checked = checkVariables(options);
  return {
    name: 'environment',
    read() {
      const all = { ...(options.variables ?? process.env) };
      const links = findServiceLinks(all).difference(new Set(Object.keys(checked.names ?? {})));
      const entries = Object.entries(all);
      const settings = variablesToSettings(Object.fromEntries(entries.filter(([name]) => !links.has(name))), checked);
      // `REDIS_PORT=tcp://10.0.0.1:6379` must not hide the port number that another source has under this name.
      const variables = Object.fromEntries(
        entries.filter(([name, text]) => !(links.has(name) && name.endsWith('_PORT') && text?.includes('://'))),
      );
      const serviceLinks = new Map(entries.filter(([name]) => links.has(name)));
      return { ...settings, placeOf: settings.variableOf, variables, serviceLinks };
    },
  };
}

const SERVICE_LINK_ADDRESS = /^(.+)_PORT_(\d+)_(?:TCP|UDP|SCTP)_ADDR$/;

/**
 * Finds the service link variables that Kubernetes injects into each container. For a service `shop` they begin with
 * `SHOP_`, and so collide with that program's settings: `SHOP_PORT=tcp://10.0.0.1:80`. Variables that the user has
 * overridden are not included.
 */
function findServiceLinks(variables: Readonly<Record<string, string | undefined>>): ReadonlySet<string> {
  const links = new Set<string>();
  const ports = new Set<string>();
  for (const [name, host] of Object.entries(variables)) {
    const [, service, port] = SERVICE_LINK_ADDRESS.exec(name) ?? [];
    if (service === undefined) continue;
    const link = name.slice(0, -'_ADDR'.length);
    for (const suffix of ['', '_PROTO', '_PORT', '_ADDR']) links.add(`${link}${suffix}`);
    if (variables[`${service}_PORT`] === variables[link]) links.add(`${service}_PORT`);
    if (variables[`${service}_SERVICE_HOST`] === host) links.add(`${service}_SERVICE_HOST`);
    ports.add(`${service}=${port}`);
  }
  for (const [name, text] of Object.entries(variables))
    for (const { index } of name.matchAll(/_SERVICE_PORT/g))
      if (ports.has(`${name.slice(0, index)}=${text}`)) links.add(name);
  return links;
}
