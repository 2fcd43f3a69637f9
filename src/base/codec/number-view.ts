const view = /* @__PURE__ */ new DataView(/* @__PURE__ */ new ArrayBuffer(8));

/**
 * A view that begins with a copy of up to 8 bytes, until the next call. To make a view of each message would take longer than to decode a
 * small one.
 */
export function numberView(bytes: Uint8Array, start: number, length: number): DataView {
  for (let i = 0; i < length; i++) view.setUint8(i, bytes[start + i]!);
  return view;
}
