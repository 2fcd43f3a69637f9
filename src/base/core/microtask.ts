const RESOLVED = /* @__PURE__ */ Promise.resolve();

/** As `queueMicrotask`, which takes three times as long in Node.js. */
export function inMicrotask(callback: () => void): void {
  void RESOLVED.then(callback);
}
