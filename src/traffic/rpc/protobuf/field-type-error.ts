/** Thrown when a value does not match its field's type. `writeMessage` adds the field's path. */
export class FieldTypeError extends Error {}

export function refuse(problem: string): never {
  throw new FieldTypeError(problem);
}
