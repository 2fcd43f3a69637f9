const buffer = /* @__PURE__ */ new ArrayBuffer(8);
const copy = /* @__PURE__ */ new Uint8Array(buffer);
const view = /* @__PURE__ */ new DataView(buffer);

/**
 * A view that begins with a copy of up to 8 bytes, until the next call. To make a view of each message would take longer than to decode a
 * small one.
 */
export function numberView(bytes: Uint8Array, start: number, length: number): DataView {
  for (let i = 0; i < length; i++) copy[i] = bytes[start + i]!;
  return view;
}
