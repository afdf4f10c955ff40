-- SPDX-License-Identifier: Apache-2.0
--
-- The steps of the Middlewares headers, redirectRegex, redirectScheme and stripPrefix. See guards.lua.
--
local steps, change_response, has_item = guards.steps, guards.change_response, guards.has_item

---- headers ----

function steps.set(r, name, value)
	if value == "" then
		r.txn.http:req_del_header(name)
	elseif name:lower() == "host" then
		r.host = value
	else
		r.txn.http:req_set_header(name, value)
	end
	r.headers = nil
end

function steps.response_set(r, name, value)
	change_response(r, value == "" and "remove" or "set", name, value)
end

function steps.secure_if(r, name, value)
	if request.get_header(r, name:lower()) == value then
		steps.with(r, "secure", true)
	end
end

function steps.secure_response_set(r, name, value)
	if guards.take_parameters(r).secure or r.txn.f:ssl_fc_protocol() then
		change_response(r, "set", name, value)
	end
end

function steps.hosts(r, allowed, headers)
	local host
	for name in guards.items(headers) do
		host = host or request.get_header(r, name:lower())
	end
	if not has_item(allowed:lower(), (host or guards.get_host(r)):lower()) then
		request.refuse(r, 500, "the host is not allowed")
	end
end

---- CORS ----

local function find_origin(p, origin)
	for item in guards.items(p.origins) do
		if item == "*" and p.credentials then
			return origin
		elseif item == "*" or item == origin then
			return item
		end
	end
	return p.origins_like and request.is_like(origin, p.origins_like) and origin
end

function steps.cors(r)
	local p, origin = guards.take_parameters(r), request.get_header(r, "origin")
	local method = request.get_header(r, "access-control-request-method")
	-- Browsers take "*" literally if there are credentials, so what the client asked for is repeated instead.
	local function set(name, value, asked)
		if value and p.credentials and has_item(value, "*") then
			value = asked
		end
		if value then
			change_response(r, "set", "access-control-" .. name, value)
		end
	end

	set("allow-origin", find_origin(p, origin))
	set("allow-credentials", p.credentials)
	set("expose-headers", p.exposed)
	if origin and method and r.txn.sf:method() == "OPTIONS" then
		set("allow-methods", p.methods, method)
		set("allow-headers", p.headers, request.get_header(r, "access-control-request-headers"))
		set("max-age", p.age)
		request.answer(r, 200)
	elseif p.vary then
		change_response(r, "add", "vary", "Origin")
	end
end

---- redirects ----

local function make_origin(scheme, host, port)
	if port == "" or port == request.default_ports[scheme] then
		return scheme .. "://" .. host
	end
	return scheme .. "://" .. host .. ":" .. port
end

local function redirect(r, location, permanent)
	change_response(r, "set", "location", location)
	if r.txn.sf:method() == "GET" then
		request.answer(r, permanent and 301 or 302)
	else
		request.answer(r, permanent and 308 or 307)
	end
end

function steps.redirect(r, scheme, port)
	local permanent, authority = guards.take_parameters(r).permanent, guards.get_host(r)
	local host = authority:gsub(":%d+$", "")
	local origin = make_origin(scheme, host, port)
	if origin == make_origin(guards.get_scheme(r), host, authority:sub(#host + 2)) then
		return
	end
	redirect(r, origin .. guards.get_path(r) .. guards.get_query(r), permanent)
end

-- The first match limits the steps of the second. HAProxy's class Regex loses the groups after an unused one.
function steps.redirect_like(r, pattern, replacement)
	local permanent = guards.take_parameters(r).permanent
	local url = guards.get_scheme(r) .. "://" .. guards.get_host(r) .. guards.get_path(r) .. guards.get_query(r)
	if not request.is_like(url, pattern .. ".*") then
		return
	end
	local location = assert(r.txn.c:regsub(url, "^" .. pattern, replacement))
	if location ~= url then
		redirect(r, location, permanent)
	end
end

---- prefixes ----

-- The rest of a path that begins with the prefix, which has no escapes; otherwise nil.
local function cut_prefix(path, prefix)
	if request.decode(path:sub(1, 3 * #prefix)):sub(1, #prefix) ~= prefix then
		return nil
	end
	local position = 1
	for _ = 1, #prefix do
		position = position + (path:find("^%%%x%x", position) and 3 or 1)
	end
	return path:sub(position)
end

function steps.prefix(r, prefix)
	table.insert(r.parameters_of_step, prefix)
end

-- "/app../x" must not become a path that leads out of the pod's root.
function steps.strip(r)
	local path = guards.get_path(r):gsub("//+", "/")
	for _, prefix in ipairs(guards.take_parameters(r)) do
		local rest = cut_prefix(path, prefix)
		if rest then
			if request.decode(rest .. "/"):find("^%.%.?/") then
				request.refuse(r, 400, "invalid path")
			end
			if not r.has_prefix then
				r.txn.http:req_del_header("x-forwarded-prefix")
			end
			r.txn.http:req_add_header("x-forwarded-prefix", prefix)
			r.new_path, r.has_prefix = "/" .. rest:gsub("^/", ""), true
			return
		end
	end
end
