/** A value does not fit its field. `writeMessage` adds the path. */
export class Misfit extends Error {}

export function refuse(problem: string): never {
  throw new Misfit(problem);
}
