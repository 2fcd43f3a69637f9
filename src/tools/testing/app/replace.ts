/** Patches properties of global objects, and can restore them all. */
export class Replacements {
  readonly #undo: (() => unknown)[] = [];

  set(object: object, name: string, value: unknown): void {
    this.#define(object, name, { value, writable: true });
  }

  setGetter(object: object, name: string, get: () => unknown): void {
    this.#define(object, name, { get });
  }

  #define(object: object, name: string, property: PropertyDescriptor): void {
    const before = Object.getOwnPropertyDescriptor(object, name);
    Object.defineProperty(object, name, { ...property, configurable: true });
    this.onUndo(() => {
      const current = Object.getOwnPropertyDescriptor(object, name);
      // If someone else has replaced it since, restoring could bring back a stale fake.
      if (current?.value !== property.value || current?.get !== property.get) return;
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
