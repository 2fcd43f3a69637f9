// Our own clients and mocks accept more than real brokers and proxies do. These tests check exactly what is sent.
import { testCompleteness, testRows } from './parts.js';
import brokers from './strict-peers/brokers.js';
import elsewhere from './strict-peers/elsewhere.js';
import http from './strict-peers/http.js';
import rpc from './strict-peers/rpc.js';
import stores from './strict-peers/stores.js';
import tls from './strict-peers/tls.js';

const rows = [tls, http, rpc, stores, brokers];

testCompleteness(rows, elsewhere);
testRows(rows);
