-- SPDX-License-Identifier: Apache-2.0
--
-- Executes the guards of an Ingress or route, the steps in txn.guards (docs/internals/ctrl/guards.md). Only the
-- last step unsets that variable, so that the rules of guards/config.c refuse a request after any failure.
--
-- Lua can neither write to a stick table nor resolve a name. Such a step sets variables and returns false.
-- The rules then do it, and call "guard" again for the remaining steps:
--
--   txn.bucket_end               the time to store in the entry that buckets.lua has chosen
--   txn.guard_host               a name, whose address becomes txn.guard_ip
--
-- This file has the steps that judge clients. The other guards_*.lua add theirs to guards.steps.
--
guards = { steps = {} }
local steps = guards.steps

function steps.with(r, name, value)
	r.parameters_of_step[name] = value
end

-- What "with" has set since the last call.
function guards.take_parameters(r)
	local parameters = r.parameters_of_step
	r.parameters_of_step = {}
	return parameters
end

function guards.items(list)
	return (list or ""):gmatch("[^, ]+")
end

function guards.has_item(list, wanted)
	for item in guards.items(list) do
		if item == wanted then
			return true
		end
	end
	return false
end

-- A response passes the steps in reverse order.
function guards.change_response(r, verb, name, value)
	table.insert(r.response, 1, { verb, name, value })
end

-- Host and path as earlier steps have left them.
function guards.get_host(r)
	return r.host or r.txn.sf:req_fhdr("host")
end

function guards.get_path(r)
	return r.new_path or r.txn.sf:path()
end

function guards.get_query(r)
	local query = r.txn.sf:query()
	return query == "" and "" or "?" .. query
end

-- The proxy has set this header, unless a trusted one has.
function guards.get_scheme(r)
	local scheme = r.txn.sf:req_hdr("x-forwarded-proto"):lower()
	return (scheme == "https" or scheme == "wss") and "https" or "http"
end

---- addresses ----

function guards.is_in_ranges(address, ranges)
	for first, last in ranges:gmatch("(%x+)-(%x+)") do
		if address and #address == #first and address >= first and address <= last then
			return true
		end
	end
	return false
end

local function mask_ipv6(address, bits)
	if not address or #address ~= 32 then
		return address
	end
	local high, low = tonumber(address:sub(1, 16), 16), tonumber(address:sub(17), 16)
	return ("%016x%016x"):format(high & ~(-1 >> bits), low & (-1 << (128 - bits)))
end

-- What trusted proxies have reported. The last item of the header is this proxy's own.
local function list_forwarded(r)
	local list = {}
	for item in guards.items(request.get_header(r, "x-forwarded-for")) do
		table.insert(list, item)
	end
	table.remove(list)
	return list
end

local function find_last_other(list, excluded)
	for i = #list, 1, -1 do
		if not guards.is_in_ranges(targets.parse_address(list[i]), excluded) then
			return list[i]
		end
	end
	return nil
end

-- By the ipStrategy of a Middleware; nil if that finds none.
local function find_client(r, p)
	local text = r.txn:get_var("txn.client")
	if p.depth then
		local list = list_forwarded(r)
		text = list[#list + 1 - tonumber(p.depth)]
	elseif p.excluded then
		text = find_last_other(list_forwarded(r), p.excluded)
	end
	return mask_ipv6(targets.parse_address(text), tonumber(p.subnet or 128))
end

function steps.allow(r, ranges, status)
	if not guards.is_in_ranges(find_client(r, guards.take_parameters(r)), ranges) then
		request.refuse(r, status, "request refused")
	end
end

---- rates ----

local function find_source(r, p)
	if p.by_header then
		return r.txn.sf:req_fhdr(p.by_header, 1)
	elseif p.by_host then
		return r.txn:get_var("txn.name")
	end
	return find_client(r, p) or ""
end

-- A leaky bucket: the table has the time at which that of a client is empty, in 32 bits. The unit depends on the
-- rate. A time that no request can have stored is one of the past.
function steps.rate(r, name)
	local p, txn = guards.take_parameters(r), r.txn
	local interval_us, burst = tonumber(p.interval_us), tonumber(p.burst)
	local unit_us = math.max(interval_us // 1000, 1)
	local cost, second = interval_us // unit_us, 1000000 // unit_us
	local client = table.concat({ name, interval_us, find_source(r, p) }, " ")
	local bucket = buckets.find(txn, "clients-guarded", 24 * 60 * 60, client)
	local now, stored = txn.f:date(0, "us") // unit_us, bucket.stored
	local ahead = (stored - now) & 0xffffffff
	if stored == 0 or ahead > (burst + 1) * cost + second then
		ahead = 0
	end
	-- Traefik delays a request that is only a little early.
	local early = ahead - (burst - 1) * cost
	if early > math.min(cost, second) // 2 then
		guards.change_response(r, "set", "retry-after", tostring(math.ceil(early * unit_us / 1000000)))
		request.refuse(r, 429, "too many requests")
	end
	buckets.place(txn, bucket)
	txn:set_var("txn.bucket_end", (now + ahead + cost) & 0xffffffff)
	return false
end

---- the action ----

-- body.lua counts a body without Content-Length.
local function limit_body(r, bytes)
	if (tonumber(r.txn.sf:req_hdr("content-length")) or 0) > bytes then
		request.refuse(r, 413, "request body too large")
	end
	r.txn:set_var("txn.body", math.min(bytes, r.txn:get_var("txn.body") or bytes))
end

function steps.admit(r)
	local body_bytes = tonumber(guards.take_parameters(r).body_bytes)
	if body_bytes then
		limit_body(r, body_bytes)
	end
	local continue = r.on_admitted or request.pass_on
	continue(r)
	r.txn:unset_var("txn.guards")
end

core.register_action("guard", { "http-req" }, function(txn)
	local r = request.of(txn)
	local text = txn:get_var("txn.guards")
	-- After a failure, the next call must find nothing to continue with.
	txn:set_var("txn.guards", "-")
	txn:unset_var("txn.bucket_end")
	txn:unset_var("txn.guard_host")
	r.parameters_of_step = {}
	local rest = request.run(r, text, steps)
	if rest then
		txn:set_var("txn.guards", rest)
	end
end)
