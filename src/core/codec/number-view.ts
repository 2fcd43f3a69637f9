const buffer = /* @__PURE__ */ new ArrayBuffer(8);
const scratchBytes = /* @__PURE__ */ new Uint8Array(buffer);
const view = /* @__PURE__ */ new DataView(buffer);

/**
 * Copies up to 8 bytes into a shared DataView, which is valid until the next call. Creating a DataView per message
 * would take longer than decoding a small message.
 */
export function numberView(bytes: Uint8Array, start: number, length: number): DataView {
  for (let i = 0; i < length; i++) scratchBytes[i] = bytes[start + i]!;
  return view;
}
