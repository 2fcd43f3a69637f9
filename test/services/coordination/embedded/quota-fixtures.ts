export const FULL = { code: 'store-full', outcome: 'failed' };
