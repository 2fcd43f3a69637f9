// A row as database drivers give it, as the input and the output of a call over Protobuf.
import assert from 'node:assert/strict';
import protobuf from 'protobufjs';
import { defineService, implement, method, protobufCodec, rpcServer, type } from 'quorate/rpc';
import { httpClient, httpHandler } from 'quorate/rpc/http';
import { done } from '../../../program-support/tools.js';

const { root } = protobuf.parse(`syntax = "proto3"; service Books { rpc Swap(Book) returns (Book); }
  message Book { string id = 1; string note = 2; int32 pages = 3; double price = 4; bool lent = 5;
    repeated string tags = 6; int64 added = 7; int32 shelf_id = 8; }`);
const row = { id: 7, note: null, pages: '312', price: '9.50', lent: 1, tags: null, added: 1.7e9 + 0.25, shelf_id: 4 };
const book = { id: '7', note: '', pages: 312, price: 9.5, lent: true, tags: [], added: 1.7e9, shelfId: 0 };
const books = defineService('books', { swap: method({ input: type(), output: type() }) });
const codecs = [protobufCodec(root)];

function swap(input) {
  assert.deepEqual(input, book);
  return row;
}

const handle = httpHandler(rpcServer({ codecs, services: [implement(books, { swap })] }));
const fetch = (path, init) => handle(new Request(`http://localhost${path}`, init));
assert.deepEqual(await httpClient({ fetch, codecs }).service(books).swap(row), book);
done();
