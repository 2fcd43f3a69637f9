// The modules that mixed-services.mjs uses from 0.2.0 and later.
export * from './version.js';
export * as store from 'quorate/coordination/node';
export * as grpc from 'quorate/rpc/grpc';
export * as shards from 'quorate/shards';
