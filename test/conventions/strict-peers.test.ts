// Our own clients and mocks accept more than real brokers and proxies do. These tests check exactly what is sent.
import { testCompleteness, testRows } from './parts.ts';
import brokers from './strict-peers/brokers.ts';
import elsewhere from './strict-peers/elsewhere.ts';
import http from './strict-peers/http.ts';
import rpc from './strict-peers/rpc.ts';
import stores from './strict-peers/stores.ts';
import tls from './strict-peers/tls.ts';

const rows = [tls, http, rpc, stores, brokers];

testCompleteness(rows, elsewhere);
testRows(rows);
