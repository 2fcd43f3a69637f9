export const page = (items: object[] | null, next?: string) => ({
  body: { items, metadata: { resourceVersion: '7', continue: next } },
});
