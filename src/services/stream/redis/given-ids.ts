/**
 * Long-term deduplication on Redis for records with custom (user-supplied) ids. Each such record's digest is stored as
 * a field of the stream's metadata hash (`META`), until it expires or newer digests evict it.
 */
import type { NewRecord, StreamInfo } from '../engine.ts';
import { CUSTOM_ID_WINDOW_MS, customIdDigest } from '../given-ids.ts';

/** Returns the name of the hash field for a record's digest, or `undefined` if the record's id was generated. */
export function customIdField(stream: StreamInfo, record: NewRecord): string | undefined {
  return customIdDigest(stream, record)?.reduce((field, word) => `${field}#${word.toString(36)}`, '');
}

/**
 * The Lua functions that store and evict digests. Digests that are written together form a numbered batch, and the
 * oldest batch is evicted first. They are kept in the metadata hash, so they go when the stream is deleted.
 */
export const CUSTOM_IDS = String.raw`
local GIVEN_MS, MIN_GIVEN, MAX_GIVEN, BYTES_PER_GIVEN = ${CUSTOM_ID_WINDOW_MS}, 2 ^ 14, 2 ^ 18, 200

-- Batch numbers run from first to next - 1. evicted is the timestamp of the last evicted batch.
local function load_given()
  local first, next, size, evicted = string.match(call('HGET', META, 'given') or '0 0 0 0', '(%d+) (%d+) (%d+) (%d+)')
  return { first = tonumber(first), next = tonumber(next), size = tonumber(size), evicted = tonumber(evicted) }
end

local function given_text(g) return string.format('%d %d %d %d', g.first, g.next, g.size, g.evicted) end
local function batch_field(number) return 'given ' .. digits(number) end

-- Evicts some expired or excess ids. At maxmemory the limit is MIN_GIVEN, since trimming frees no ids.
local function evict_given(stream, is_full)
  local budget = is_full and 0 or tonumber(stream.row[5]) or math.huge
  local limit, given, fields = math.max(MIN_GIVEN, math.min(MAX_GIVEN, budget / BYTES_PER_GIVEN)), load_given(), {}
  while given.first < given.next and #fields < 3 * MAX_RECORDS do
    local batch = call('HGET', META, batch_field(given.first))
    local time, size = string.match(batch, '^(%d+) (%d+)')
    if given.size - size < limit and now - time <= GIVEN_MS then break end
    for field in string.gmatch(batch, '#%S+') do fields[#fields + 1] = field end
    fields[#fields + 1] = batch_field(given.first)
    given.first, given.size, given.evicted = given.first + 1, given.size - size, math.max(given.evicted, time)
  end
  if #fields > 0 then
    begin_removing()
    call('HDEL', META, unpack(fields))
    call('HSET', META, 'given', given_text(given))
  end
  return given
end

local function remember_given(given, fields_and_versions)
  local size, field = #fields_and_versions / 2, batch_field(given.next)
  if size == 0 then return end
  local batch = { digits(now), size }
  for at = 1, size do batch[at + 2] = fields_and_versions[2 * at - 1] end
  given.next, given.size = given.next + 1, given.size + size
  call('HSET', META, 'given', given_text(given), field, table.concat(batch, ' '), unpack(fields_and_versions))
end
`;
