-- SPDX-License-Identifier: Apache-2.0
--
-- The steps of basicAuth, forwardAuth and ExternalAuth, with the functions of auth.lua. See guards.lua.
--
local steps, change_response, has_item = guards.steps, guards.change_response, guards.has_item

local answer_bytes_max, body_bytes_max = 56 * 1024, 32 * 1024

-- 0.0.0.0/8, 127.0.0.0/8, 169.254.0.0/16, ::/127, fe80::/10. Programs of the node trust clients there.
local own_ranges = "00000000-00ffffff/7f000000-7fffffff/a9fe0000-a9feffff/" ..
	("0"):rep(32) .. "-" .. ("0"):rep(31) .. "1/fe8" .. ("0"):rep(29) .. "-feb" .. ("f"):rep(29)

-- The pod gets the selected headers from the answer only.
local function replace_headers(r, names, answer)
	auth.set_headers(r.txn, names, r.txn.http:req_get_headers(), answer)
	r.headers = nil
end

---- passwords ----

function steps.password(r, users, realm)
	local header = guards.take_parameters(r).user_header
	local answer = auth.check_password(users, r.txn.http:req_get_headers()) or {}
	if answer.status == 401 then
		change_response(r, "set", "www-authenticate", 'Basic realm="' .. realm:gsub('["\\]', "\\%0") .. '"')
		request.refuse(r, 401, "authorization required")
	elseif answer.status ~= 200 then
		request.refuse(r, 503, "the password cannot be checked")
	end
	local user = answer.headers["x-user"]
	if user then
		r.txn:set_var("txn.user", user[0])
	end
	if header then
		replace_headers(r, header, { headers = { [header:lower()] = user } })
	end
end

---- questions ----

function steps.server(r, host, port)
	if (request.get_header(r, "cdn-loop") or ""):find(auth.loop_mark, 1, true) then
		request.refuse(r, 508, "loop detected")
	end
	r.server_port, r.server_namespace = port, guards.take_parameters(r).namespace
	if targets.parse_address(host) then
		r.txn:set_var("txn.guard_ip", host)
		return true
	end
	r.txn:unset_var("txn.guard_ip")
	r.txn:set_var("txn.guard_host", host)
	return false
end

-- In the form of HAProxy's client; nil if the head is incomplete or invalid.
local function parse_answer(text)
	local status, head_end = text:match("^HTTP/1%.%d (%d%d%d)"), text:find("\r\n\r\n", 1, true)
	if not status or not head_end then
		return nil
	end
	local headers = {}
	for line in text:sub(1, head_end):gmatch("\n([^\n]*)") do
		local name, value = line:gsub("\t", " "):match("^([%w!#$%%&'*+.^_`|~-]+):(%C*)\r$")
		if not name then
			return nil
		end
		local values = headers[name:lower()] or {}
		values[values[0] and #values + 1 or 0] = value:match("%S.*") or ""
		headers[name:lower()] = values
	end
	return { status = tonumber(status), headers = headers, body = text:sub(head_end + 4) }
end

-- HAProxy's client knows only five methods. With HTTP/1.0, an answer ends with its connection and has no chunks.
local function ask_with_method(method, address, origin, target, headers)
	local lines = { method .. " " .. target .. " HTTP/1.0", "host: " .. origin:match("//(.*)"), "content-length: 0" }
	for name, values in pairs(headers) do
		for _, value in ipairs(values) do
			table.insert(lines, name .. ": " .. value)
		end
	end
	local socket, text = core.tcp(), nil
	socket:settimeout(auth.limit_ms / 1000)
	if socket:connect(address) and socket:send(table.concat(lines, "\r\n") .. "\r\n\r\n") then
		text = socket:receive(answer_bytes_max)
	end
	socket:close()
	return text and parse_answer(text)
end

-- Asks the server of the last step "server". Returns only if there is an answer.
local function ask(r, origin, target, headers, keep_method)
	local ip = r.txn:get_var("txn.guard_ip")
	local digits, answer = targets.parse_address(ip), nil
	if not digits then
		request.refuse(r, 503, "the name of the authentication server is not known")
	elseif guards.is_in_ranges(digits, own_ranges) then
		request.refuse(r, 503, "the authentication server has an address of the node itself")
	end
	if r.server_namespace then -- A controller of the previous release names none.
		targets.check(r, r.server_namespace, ip, r.server_port)
	end
	local address = auth.make_address(ip, r.server_port)
	headers["cdn-loop"] = { auth.loop_mark }
	if keep_method then
		answer = ask_with_method(r.txn.sf:method(), address, origin, target, headers)
	else
		answer = auth.ask("GET", { url = origin .. target, headers = headers, dst = address })
	end
	if not answer or answer.status < 200 or answer.status > 599 then
		request.refuse(r, 503, "the authentication server does not answer")
	end
	return answer
end

-- names: nil selects all.
local function select_headers(r, names)
	local headers = auth.copy_headers(r.txn.http:req_get_headers())
	for name in pairs(headers) do
		if names and not has_item(names:lower(), name) then
			headers[name] = nil
		end
	end
	return headers
end

-- Servers have rules for paths, which "//admin" and "/%61dmin" must not evade.
local function describe_target(r)
	local path = guards.get_path(r):gsub("//+", "/"):gsub("%%%x%x", function(escape)
		return request.decode(escape):match("[%w._~-]")
	end)
	return path .. guards.get_query(r)
end

local function relay_answer(r, answer)
	for name, values in pairs(auth.copy_headers(answer.headers)) do
		for i = #values, 1, -1 do
			change_response(r, "add", name, values[i])
		end
	end
	request.answer(r, answer.status, #(answer.body or "") <= body_bytes_max and answer.body or nil)
end

---- forwardAuth ----

local function make_forward_headers(r, p)
	local headers = select_headers(r, p.sent)
	local function set(name, own)
		headers[name] = { p.trust and request.get_header(r, name) or own }
	end

	set("x-forwarded-for", r.txn:get_var("txn.client"))
	set("x-forwarded-host", guards.get_host(r))
	headers["x-forwarded-proto"] = { guards.get_scheme(r) }
	-- The proxy lets a client's values of the following pass, but a server behind Traefik trusts them.
	headers["x-forwarded-method"] = { r.txn.sf:method() }
	headers["x-forwarded-uri"] = { describe_target(r) }
	headers["x-forwarded-prefix"] = r.has_prefix and headers["x-forwarded-prefix"] or nil
	headers["x-forwarded-server"] = nil
	headers["x-forwarded-tls-client-cert"] = nil
	headers["x-forwarded-tls-client-cert-info"] = nil
	return headers
end

-- RFC 3986, 5.2.2; the client removes dot segments.
local function resolve_location(location, origin, target)
	local path = target:match("^[^?]*")
	if location:find("^%a[%w+.-]*:") then
		return location
	elseif location:find("^//") then
		return origin:match("^%a+:") .. location
	elseif location:find("^/") then
		return origin .. location
	elseif location:find("^[?#]") then
		return origin .. path .. location
	end
	return origin .. path:match("^.*/") .. location
end

-- Also the names of the client's headers, so that these are removed.
local function list_names_like(r, answer, pattern)
	local names = {}
	for _, headers in ipairs({ answer.headers, r.txn.http:req_get_headers() }) do
		for name in pairs(auth.copy_headers(headers)) do
			local caseless = "(?i)" .. pattern
			if request.is_like(name, caseless) or request.is_like(name:gsub("%W", "-"), caseless) then
				table.insert(names, name)
			end
		end
	end
	return table.concat(names, ",")
end

function steps.forward_auth(r, origin, target)
	local p = guards.take_parameters(r)
	local answer = ask(r, origin, target, make_forward_headers(r, p), p.keep_method)
	local location, user = answer.headers.location, answer.headers[(p.user_header or ""):lower()]
	if answer.status == 401 and p.sign_in then
		change_response(r, "set", "location", p.sign_in)
		request.answer(r, 302)
	elseif answer.status >= 300 then
		if location and not p.keep_location then
			location[0] = resolve_location(location[0], origin, target)
		end
		relay_answer(r, answer)
	end
	if user then
		r.txn:set_var("txn.user", user[0])
	end
	replace_headers(r, p.copied, answer)
	if p.copied_like then
		replace_headers(r, list_names_like(r, answer, p.copied_like), answer)
	end
	for _, cookie in pairs(answer.headers["set-cookie"] or {}) do
		if has_item(p.cookies, cookie:match("^[^=]*")) then
			change_response(r, "add", "set-cookie", cookie)
		end
	end
end

---- ExternalAuth ----

-- Those that describe the body of the answer would be wrong for that of the request.
local function list_all_names(answer)
	local names = {}
	for name in pairs(auth.copy_headers(answer.headers)) do
		if not name:find("^content%-") then
			table.insert(names, name)
		end
	end
	return table.concat(names, ",")
end

function steps.external_auth(r, prefix)
	local p = guards.take_parameters(r)
	local headers = select_headers(r, "authorization," .. (p.sent or ""))
	headers["x-forwarded-for"] = headers["x-forwarded-for"] or { r.txn:get_var("txn.client") }
	headers["x-forwarded-proto"] = headers["x-forwarded-proto"] or { guards.get_scheme(r) }
	local answer = ask(r, "http://" .. guards.get_host(r), prefix:gsub("/$", "") .. describe_target(r),
		headers, true)
	if answer.status >= 300 then
		relay_answer(r, answer)
	elseif answer.status ~= 200 then
		request.refuse(r, 403, "request refused")
	end
	replace_headers(r, p.copied or list_all_names(answer), answer)
end
