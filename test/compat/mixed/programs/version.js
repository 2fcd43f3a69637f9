// The modules that scenarios/services.mjs uses from every version.
export * as cacheFleet from 'quorate/cache/fleet';
export * as broadcast from 'quorate/clock/broadcast';
export * as coordination from 'quorate/coordination';
export * as host from 'quorate/host';
export * as http from 'quorate/http';
export * as httpNode from 'quorate/http/node';
export * as membership from 'quorate/membership/node';
export * as merge from 'quorate/merge';
export * as mergeReplica from 'quorate/merge/replica';
export * as paxos from 'quorate/paxos';
export * as rpc from 'quorate/rpc';
export * as rpcHttp from 'quorate/rpc/http';
export * as memory from 'quorate/storage/memory';
export * as supervisor from 'quorate/supervisor';
export * as commit from 'quorate/transaction/commit';
export * as tcp from 'quorate/transport/tcp';
