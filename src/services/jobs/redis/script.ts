import { BUFFER } from './buffer.js';
import { FLOW } from './flow.js';
import { LAYOUT } from './layout.js';

/** Lua: the calls of `JobEngine`. Each takes its arguments in the order in which `RedisJobEngine` sends them. */
const OPERATIONS = String.raw`
local taken = 1

local function text()
  taken = taken + 1
  return ARGV[taken] ~= '\0' and ARGV[taken] or nil
end

local function number() return tonumber(text()) end

-- Calls a function until it has taken all arguments, and lists what it returns.
local function each(take)
  local results = {}
  while taken < #ARGV do results[#results + 1] = take() or false end
  return results
end

-- Reads the jobs whose ids are each so many arguments apart, from the next one on.
local function read_named_jobs(queue, stride)
  local ids = {}
  for at = taken + 1, #ARGV, stride do ids[#ids + 1] = ARGV[at] end
  read_jobs_ahead(queue, ids)
end

local operations = {}

local function take_job()
  local job = { queue = text(), id = text(), key = text(), priority = number(), input = text(), meta = text() }
  job.run_at = math.max(now + number(), number())
  job.max_jobs, job.group, job.children = number(), text(), number()
  for at = 1, job.children do job[at] = take_job() end
  return job
end

local function require_room(job, sizes)
  for _, child in ipairs(job) do require_room(child, sizes) end
  local queue = job.queue
  sizes[queue] = (sizes[queue] or count(STATES, within(queue, 'waiting')) + count(STATES, within(queue, 'running'))) + 1
  if sizes[queue] > job.max_jobs then error(redis.error_reply('QUEUEFULL ' .. job.max_jobs .. ' ' .. queue)) end
end

local function insert(job)
  for at, child in ipairs(job) do
    child.parent_queue, child.parent_id, child.parent_group, child.child_index = job.queue, job.id, job.group, at - 1
    insert(child)
  end
  if job.children > 0 then job.open_children, job.run_at = job.children, nil end
  job.added_at, job.token = now, 0
  set_text(job, 'input', job.input)
  set_text(job, 'meta', job.meta)
  enter(job)
end

function operations.add()
  local jobs, fields, answers, new, seen, sizes = each(take_job), {}, {}, {}, {}, {}
  for at, job in ipairs(jobs) do fields[at] = within(job.queue, job.id) end
  read_ahead(RECORDS, fields)
  for at, field in ipairs(fields) do
    answers[at] = not (seen[field] or get(RECORDS, field))
    if answers[at] then
      require_room(jobs[at], sizes)
      seen[field], new[#new + 1] = true, jobs[at]
    end
  end
  if #new > 0 then begin_writing(true) end
  for _, job in ipairs(new) do insert(job) end
  return answers
end

function operations.claim()
  begin_writing() -- also for nothing: an idle worker must learn that its server has become a replica
  local queue = text()
  local claim = { queue = queue, id = text(), max_jobs = number(), ttl = number(), rows = {} }
  -- Any claim may be a repeat: a first attempt that was given up can arrive after the second.
  for at, own in ipairs(range(STATES, within(queue, 'running' .. sized(claim.id)), MAX_BATCH)) do
    local job = load_job(queue, id_after_group(own))
    lease(job, claim.ttl)
    save_job(job)
    claim.rows[at] = row_of(job)
  end
  if #claim.rows > 0 then return { claim.rows, 0 } end
  forget_full_buckets(queue)
  if is_paused(queue) then return { {}, false } end

  claim.room = (number() or math.huge) - count(STATES, within(queue, 'running'))
  claim.bucket = load_bucket(queue, '', rate_of(number(), number()))
  claim.key_concurrency, claim.key_rate = number(), rate_of(number(), number())
  release_all(queue, turns_up_to(queue, 'crowded', claim.key_concurrency - 1))
  release_all(queue, turns_up_to(queue, 'throttled', now + claim.key_rate.slack))
  release_all(queue, over_throttled(claim, MAX_BATCH))
  start_jobs(claim)
  return { claim.rows, next_in(claim) }
end

function operations.settle()
  local queue = text()
  read_named_jobs(queue, 8)
  return each(function()
    local job, claim, kind, ms, uncounted = load_job(queue, text()), text(), text(), number(), number()
    local progress, checkpoint, outcome = text(), text(), text()
    if not job or job.claim ~= claim then return false end
    if job.state ~= 'running' then return kind ~= 'renew' end
    set_text(job, 'progress', progress)
    set_text(job, 'checkpoint', checkpoint)
    set_text(job, 'outcome', outcome)
    job.attempts = job.attempts - uncounted
    release(job)
    if kind == 'done' or kind == 'dead' then
      finish(job, kind)
      return true
    end
    if kind == 'retry' or now + ms < job.lease_until then announce('ready', queue) end
    if kind == 'retry' then job.state, job.run_at = 'waiting', now + ms else lease(job, ms) end
    save_job(job)
    return true
  end)
end

function operations.retry()
  local queue = text()
  read_named_jobs(queue, 1)
  return each(function()
    local job = load_job(queue, text())
    if not job or job.state ~= 'dead' then return false end
    job.run_at, job.finished_at, job.has_started, job.free_since, job.claim = now, nil, nil, nil, nil
    enter(job)
    return true
  end)
end

function operations.remove()
  local queue = text()
  read_named_jobs(queue, 1)
  return each(function()
    local job = load_job(queue, text())
    if not job then return false end
    if job.finished_at then delete_job(job) else finish(job, 'removed') end
    announce('finished', queue)
    return true
  end)
end

function operations.sweep()
  local queue = text()
  local prefix, max_age, max_count = within(queue, text()), number(), number()
  local too_old = query('ZLEXCOUNT', STATES, '[' .. prefix, '(' .. prefix .. sized(digits(math.max(0, now - max_age))))
  local old = range(STATES, prefix, math.min(MAX_BATCH, math.max(too_old, count(STATES, prefix) - max_count)))
  for at, member in ipairs(old) do old[at] = id_after_state(member) end
  read_jobs_ahead(queue, old)
  for _, id in ipairs(old) do delete_job(load_job(queue, id)) end
  if #old > 0 then announce('finished', queue) end
  return #old
end

function operations.set_paused()
  local queue = text()
  local mark = within(queue, 'paused')
  if number() == 1 then return replace(STATES, nil, mark) end
  replace(STATES, mark, nil)
  announce('ready', queue)
end

function operations.change_schedule()
  local field, expected, new = within(text(), 'schedule' .. text()), text(), text()
  if get(VALUES, field) ~= expected then return false end
  operations.add()
  set(VALUES, field, new)
  replace(STATES, expected and field, new and field)
  return true
end

function operations.schedules()
  local prefix, only, found = within(text(), 'schedule'), text(), {}
  for _, name in ipairs(only and { only } or range(STATES, prefix, -1)) do
    local stored = get(VALUES, prefix .. name)
    if stored then table.insert(found, { name, stored }) end
  end
  return { now, found }
end

function operations.get()
  local job = read_job(text(), text())
  return job and row_of(job) or false
end

function operations.states()
  local queue = text()
  read_named_jobs(queue, 1)
  return each(function()
    local job = read_job(queue, text())
    return job and job.state
  end)
end

function operations.list()
  local queue, state, after, limit = text(), text(), text(), number()
  local prefix, rows = within(queue, state), {}
  local members = (state == 'done' or state == 'dead')
    and query('ZREVRANGEBYLEX', STATES, '(' .. prefix .. (after or END), '[' .. prefix, 'LIMIT', 0, limit + 1)
    or query('ZRANGEBYLEX', STATES, '(' .. prefix .. (after or ''), '(' .. prefix .. END, 'LIMIT', 0, limit + 1)
  for at, member in ipairs(members) do
    if at > limit or is_answer_full() then return { rows, after } end
    after = string.sub(member, #prefix + 1)
    rows[at] = row_of(read_job(queue, id_after_state(after)))
  end
  return { rows, false }
end

function operations.child_outcomes()
  local job, found = read_job(text(), text()), {}
  for index = number(), (job and job.children or 0) - 1 do
    local ending = not is_answer_full() and get(TEXTS, text_field(job, index))
    if not ending then break end
    local space = string.find(ending, ' ', 1, true)
    table.insert(found, { string.sub(ending, 1, (space or 0) - 1), answered(space and string.sub(ending, space + 1)) })
  end
  return found
end

function operations.counts()
  local queue, delayed, oldest = text(), 0, now
  for rank, since in ranks(queue) do
    local prefix = within(queue, ready(rank))
    delayed = delayed + query('ZLEXCOUNT', TURNS, '[' .. prefix .. digits(now + 1), '(' .. prefix .. END)
    oldest = math.min(oldest, since)
  end
  local function size(name) return count(STATES, within(queue, name)) end
  return { size('waiting'), size('running'), size('done'), size('dead'), delayed, now - oldest, size('paused') }
end

function operations.queues()
  local names, from = {}, '\0'
  while #names < MAX_BATCH do
    local member = range(STATES, '', 1, from)[1]
    if not member then break end
    table.insert(names, string.match(member, '^[^%z]*'))
    from = within(names[#names], END)
  end
  return names
end
`;

/** Lua: runs the operation that the first argument names. */
const MAIN = String.raw`
local FORMAT = '1'

local keys_there = call('EXISTS', unpack(KEYS))
if keys_there > 0 and keys_there < #KEYS then return redis.error_reply('KEYSLOST of jobs') end
if keys_there > 0 and get(VALUES, 'format') ~= FORMAT then return redis.error_reply('OTHERFORMAT of jobs') end

local answer = operations[ARGV[1]]()
for _, key in ipairs(KEYS) do flush(key) end
if is_writing and keys_there == 0 then
  -- No key is ever empty: so a lost one is noticed, and a cluster finds all of them while it moves their slot.
  for _, hash in ipairs({ RECORDS, TEXTS, VALUES }) do call('HSET', hash, 'format', FORMAT) end
  for _, index in ipairs({ STATES, TURNS }) do call('ZADD', index, '0', '') end
end
for message in pairs(news) do call('PUBLISH', CHANNEL, message) end
return answer
`;

/** All that jobs do in Redis: one operation for each call, as an atomic step by the clock of the server. */
export const SCRIPT = BUFFER + LAYOUT + FLOW + OPERATIONS + MAIN;
