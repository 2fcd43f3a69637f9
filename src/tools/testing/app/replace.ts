/** Patches properties of global objects, and can restore them all. */
export class Replacements {
  readonly #undo: (() => unknown)[] = [];

  set(object: object, name: string, value: unknown): void {
    const before = Object.getOwnPropertyDescriptor(object, name);
    Object.defineProperty(object, name, { value, writable: true, configurable: true });
    this.onUndo(() => {
      if (Reflect.get(object, name) !== value) return; // someone else has replaced it since; restoring could bring back a stale fake
      if (before) Object.defineProperty(object, name, before);
      else Reflect.deleteProperty(object, name);
    });
  }

  onUndo(undo: () => unknown): void {
    this.#undo.unshift(undo);
  }

  undo(): void {
    for (const undo of this.#undo.splice(0)) undo();
  }
}
