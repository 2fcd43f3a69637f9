/** A promise that a test resolves manually. */
export class Latch<Value = void> {
  readonly comes: Promise<Value>;
  come: (value: Value) => void = () => {};

  constructor() {
    this.comes = new Promise((resolve) => {
      this.come = resolve;
    });
  }
}
