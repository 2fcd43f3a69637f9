/** Checks for stored definitions, which refuse every unknown key: what is stored must be all that its author wrote. */
import { QuorateError } from './errors.ts';
import { suggestName } from './spelling.ts';

/**
 * Returns the first key that has a value and is not listed.
 *
 * @param keys - the known keys, separated by whitespace
 */
export function findUnknownKey(definition: object, keys: string): string | undefined {
  const known = keys.split(/\s+/);
  return Object.entries(definition).find(([key, value]) => value !== undefined && !known.includes(key))?.[0];
}

/**
 * Throws for any key that is not listed. The message never shows the value.
 *
 * @param name - the name of the definition, for the message
 * @throws QuorateError with code `unknown-option`
 */
export function refuseUnknownKeys(name: string, definition: object, keys: string): void {
  const key = findUnknownKey(definition, keys);
  if (key === undefined) return;
  const known = keys.split(/\s+/);
  const suggestion = suggestName(key, known);
  const remedy = suggestion === undefined ? `it takes ${known.join(', ')}` : `did you mean ${suggestion}?`;
  throw new QuorateError('unknown-option', `${key} is not an option of ${name}; ${remedy}`);
}
