import { checkOptionKeys } from '../../core/index.js';
import type { ConfigSource } from '../source.js';
import { serviceLinks } from './service-links.js';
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
