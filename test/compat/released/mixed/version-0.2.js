// What mixed-services.mjs needs of a version from 0.2.0 on.
export * from './version.js';
export * as store from 'quorate/coordination/node';
export * as grpc from 'quorate/rpc/grpc';
export * as shards from 'quorate/shards';
