/** Detects secrets that a `${...}` reference copies into an ordinary setting, where they could be logged. */
import { isInstance } from '../../core/copies.ts';
import { stringsIn } from './coercion.ts';
import type { ReferenceResolver, ValueUse } from './references.ts';
import type { ReportProblem } from './schema-names.ts';
import { Secret } from './secret.ts';
import { pathKey, valueAt, type Path } from './tree.ts';

/**
 * Reports non-secret settings that contain a secret through a reference.
 *
 * @param settings - the schema's output
 */
export function checkSecrets(
  settings: unknown,
  { resolvedReferences: references, uses }: ReferenceResolver,
  reportProblem: ReportProblem,
): void {
  const reported = new Set<string>();
  const report = (path: Path, name: string): void => {
    if (!reported.has(pathKey(path))) reportProblem(path, `contains the secret ${name}: mark it as secret, too`);
    reported.add(pathKey(path));
  };
  for (const { from, to } of references)
    for (const [subpath] of stringsIn(valueAt(settings, from), []))
      if (isInstance(valueAt(settings, [...to, ...subpath]), Secret))
        report([...from, ...subpath], [...to, ...subpath].join('.'));

  const usesByName = Map.groupBy(uses, ({ name }) => keyOf(name));
  for (const [name, text] of secretsOf(settings, uses)) {
    // Follow the value through other variables and settings. A `Set` also iterates over the names added meanwhile.
    const holders = new Set([keyOf(name)]);
    for (const holder of holders)
      for (const { path, within } of usesByName.get(holder) ?? []) {
        holders.add(within === undefined ? pathKey(path) : keyOf(within));
        if (shows(valueAt(settings, path), text)) report(path, name);
      }
  }
}

function keyOf(name: string): string {
  return pathKey(name.split('.'));
}

/** The value of each variable or setting that is a secret, or that supplies the whole of one. */
function secretsOf(settings: unknown, uses: readonly ValueUse[]): Map<string, string> {
  const secrets = new Map<string, string>();
  for (const { path, name, value } of uses) {
    if (typeof value !== 'string' || value.trim() === '') continue;
    const isSecret = (setting: unknown): boolean =>
      isInstance(setting, Secret) && [value, value.trim()].includes(setting.reveal() as string);
    if (isSecret(valueAt(settings, path)) || isSecret(valueAt(settings, name.split('.'))))
      secrets.set(name, value.trim());
  }
  return secrets;
}

/** Whether a validated setting would print the text. A schema may have replaced it, for example with its hash. */
function shows(setting: unknown, text: string): boolean {
  return setting instanceof URL || stringsIn(setting, []).some(([, other]) => other.includes(text));
}
