/** Detects secrets that a `${...}` reference copies into an ordinary setting, where they could be logged. */
import { isInstance } from '../core/copies.ts';
import type { ReportProblem } from './schema-names.ts';
import { stringsIn } from './coercion.ts';
import type { ReferenceResolver, ValueUse } from './references.ts';
import { Secret } from './secret.ts';
import { valueAt } from './tree.ts';

/**
 * Reports non-secret settings that contain a secret through a reference.
 *
 * @param settings - the schema's output
 * @param warn - called if a secret and a non-secret setting share a variable, which may be intended
 */
export function checkSecrets(
  settings: unknown,
  { resolvedReferences: references, uses }: ReferenceResolver,
  reportProblem: ReportProblem,
  warn: ReportProblem,
): void {
  for (const { from, to } of references)
    for (const [subpath] of stringsIn(valueAt(settings, from), []))
      if (isInstance(valueAt(settings, [...to, ...subpath]), Secret))
        reportProblem(
          [...from, ...subpath],
          `contains the secret ${[...to, ...subpath].join('.')}: mark it as secret, too`,
        );
  const isSecret = ({ path, value }: ValueUse): boolean => {
    const setting = valueAt(settings, path);
    return value !== '' && isInstance(setting, Secret) && setting.reveal() === value;
  };
  const secrets = new Set(uses.filter(isSecret).map(({ name }) => name));
  for (const { path, name } of uses)
    if (secrets.has(name) && typeof valueAt(settings, path) === 'string')
      warn(path, `contains the secret ${name}: mark it as secret, too`);
}
