import { checkOptionKeys } from '../../core/index.js';
import type { ConfigSource } from '../source.js';
import { checkVariables, settingsOf, type VariablesOptions } from './variables.js';

/** Options of {@link environment}. */
export interface EnvironmentOptions extends VariablesOptions {
  /** @defaultValue `process.env` */
  readonly variables?: Readonly<Record<string, string | undefined>>;
}

/**
 * Settings of the environment. References of all sources may name its variables: `${HOME}`. Variables by which Kubernetes tells of services
 * are no settings, unless `names` has them.
 *
 * @throws InvalidOptionError
 */
export function environment(options: EnvironmentOptions = {}): ConfigSource {
  checkOptionKeys('environment', options, 'prefix names variables');
  const checked = checkVariables(options);
  return {
    name: 'environment',
    read() {
      const variables = { ...(options.variables ?? process.env) };
      const { prefix, names = {} } = checked;
      const links = prefix === undefined ? new Set() : serviceLinks(variables, prefix);
      const own = Object.entries(variables).filter(([name]) => !links.has(name) || Object.hasOwn(names, name));
      const { values, variableOf } = settingsOf(Object.fromEntries(own), checked);
      return { values, placeOf: variableOf, variables };
    },
  };
}

const ADDRESS = /^(.+)_PORT_(\d+)_(?:TCP|UDP|SCTP)_ADDR$/;

/**
 * The variables by which Kubernetes tells each container of the services around it. Those of a service `shop` begin with `SHOP_`, as the
 * settings of a program of that name do: `SHOP_PORT=tcp://10.0.0.1:80`. What a person has set to something else is none of them.
 */
function serviceLinks(variables: Readonly<Record<string, string | undefined>>, prefix: string): ReadonlySet<string> {
  const links = new Set<string>();
  const own = Object.entries(variables).filter(([name]) => name.startsWith(prefix));
  for (const [name, host] of own) {
    const [, service, port] = ADDRESS.exec(name) ?? [];
    if (service === undefined) continue;
    const link = name.slice(0, -'_ADDR'.length);
    for (const end of ['', '_PROTO', '_PORT', '_ADDR']) links.add(`${link}${end}`);
    for (const [other, text] of own) {
      const isLink =
        (other === `${service}_PORT` && text === variables[link]) ||
        (other === `${service}_SERVICE_HOST` && text === host) ||
        (other.startsWith(`${service}_SERVICE_PORT`) && text === port);
      if (isLink) links.add(other);
    }
  }
  return links;
}
