# SPDX-License-Identifier: Apache-2.0
# The kinds of Gateway API's standard channel, from which ctrl/definitions.c makes CustomResourceDefinitions.
# Routes also have externalAuth and sessionPersistence of the experimental channel.
# Raise the revision of each kind whose schema changes. The first version of a kind is the stored one.
group: gateway.networking.k8s.io
categories: [gateway-api]
annotations:
  api-approved.kubernetes.io: https://github.com/kubernetes-sigs/gateway-api/pull/4530
  gateway.networking.k8s.io/bundle-version: v1.6.1
  gateway.networking.k8s.io/channel: standard

scalars:
- &text {type: string}
- &int {type: integer, format: int32}
- &port {<<: *int, minimum: 1, maximum: 65535}
- &name {type: string, minLength: 1, maxLength: 253}
- &path {type: string, maxLength: 1024}
- &domain {<<: *name, pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$'}
- &host
  <<: *name
  pattern: '^(\*\.)?[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$'
- &group
  type: string
  maxLength: 253
  pattern: '^$|^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$'
- &ownGroup {<<: *group, default: gateway.networking.k8s.io}
- &kind {<<: *name, maxLength: 63, pattern: '^[a-zA-Z]([-a-zA-Z0-9]*[a-zA-Z0-9])?$'}
- &namespace {<<: *name, maxLength: 63, pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?$'}
- &controller
  <<: *name
  pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*\/[A-Za-z0-9\/\-._~%!$&''()*+,;=:]+$'
- &token {<<: *name, maxLength: 256, pattern: '^[A-Za-z0-9!#$%&''*+\-.^_\x60|~]+$'}
- &headerValue {<<: *name, maxLength: 4096}
- &duration {type: string, pattern: '^([0-9]{1,5}(h|m|s|ms)){1,4}$'}
- &comparison {type: string, enum: [Exact, RegularExpression], default: Exact}

containers:
- &anyList {type: array, x-kubernetes-list-type: atomic}
- &list {<<: *anyList, maxItems: 16}
- &set {type: array, x-kubernetes-list-type: set, maxItems: 64}
- &byName {<<: *list, x-kubernetes-list-type: map, x-kubernetes-list-map-keys: [name]}
- &options
  type: object
  maxProperties: 16
  additionalProperties: {type: string, minLength: 0, maxLength: 4096}
- &selector
  type: object
  x-kubernetes-map-type: atomic
  properties:
    matchLabels: {type: object, additionalProperties: *text}
    matchExpressions:
      <<: *anyList
      items:
        type: object
        required: [key, operator]
        properties: {key: *text, operator: *text, values: {<<: *anyList, items: *text}}

references:
- &localRef
  type: object
  required: [group, kind, name]
  properties: &localFields {group: *group, kind: *kind, name: *name}
- &objectRef {<<: *localRef, properties: {<<: *localFields, namespace: *namespace}}
- &secretRef
  type: object
  required: [name]
  properties: &secretFields
    group: {<<: *group, default: ""}
    kind: {<<: *kind, default: Secret}
    name: *name
    namespace: *namespace
- &gatewayRef
  <<: *secretRef
  properties: &gatewayFields
    {<<: *secretFields, group: *ownGroup, kind: {<<: *kind, default: Gateway}}
- &parentRef {<<: *secretRef, properties: {<<: *gatewayFields, port: *port, sectionName: *domain}}
- &parentRefs
  <<: *list
  maxItems: 32
  items: *parentRef
  x-kubernetes-validations:
  - message: references to the same parent need different sectionNames
    rule: >-
      self.all(a, self.exists_one(b, a.name == b.name && a.kind == b.kind && a.group == b.group &&
      has(a.__namespace__) == has(b.__namespace__) &&
      (!has(a.__namespace__) || a.__namespace__ == b.__namespace__) &&
      (!has(a.sectionName) || !has(b.sectionName) || a.sectionName == b.sectionName)))
- &serviceRef
  <<: *secretRef
  properties: &serviceFields {<<: *secretFields, kind: {<<: *kind, default: Service}, port: *port}
  x-kubernetes-validations:
  - message: a Service needs a port
    rule: has(self.port) || self.kind != 'Service' || self.group != ''
- &backendRef
  <<: *serviceRef
  properties: &backendFields
    <<: *serviceFields
    weight: {<<: *int, default: 1, minimum: 0, maximum: 1000000}

statuses:
- &conditions
  <<: *byName
  x-kubernetes-list-map-keys: [type]
  maxItems: 8
  items:
    type: object
    required: [lastTransitionTime, message, reason, status, type]
    properties:
      lastTransitionTime: {type: string, format: date-time}
      message: {type: string, maxLength: 32768}
      observedGeneration: {type: integer, format: int64, minimum: 0}
      reason: {<<: *name, maxLength: 1024, pattern: '^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$'}
      status: {type: string, enum: ["True", "False", Unknown]}
      type:
        type: string
        maxLength: 316
        pattern: '^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$'
- &pending
  type: Accepted
  status: Unknown
  reason: Pending
  message: no controller has seen it yet
  lastTransitionTime: "1970-01-01T00:00:00Z"
- &bothPending [*pending, {<<: *pending, type: Programmed}]
- &entryFields {conditions: {<<: *conditions, minItems: 1}, controllerName: *controller}
- &routeStatus
  type: object
  required: [parents]
  properties:
    parents:
      <<: *list
      maxItems: 32
      items:
        type: object
        required: [conditions, controllerName, parentRef]
        properties: {<<: *entryFields, parentRef: *parentRef}

columns:
- &age {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
- &hostnames {name: Hostnames, type: string, jsonPath: .spec.hostnames}
- &accepted
  {name: Accepted, type: string, jsonPath: '.status.conditions[?(@.type=="Accepted")].status'}
- &programmed
  {name: Programmed, type: string, jsonPath: '.status.conditions[?(@.type=="Programmed")].status'}

gateways:
- &routeKinds
  <<: *list
  maxItems: 8
  items: {type: object, required: [kind], properties: {group: *ownGroup, kind: *kind}}
- &listeners
  <<: *byName
  minItems: 1
  maxItems: 64
  x-kubernetes-validations:
  - message: two listeners have the same port, protocol and hostname
    rule: >-
      self.all(a, self.exists_one(b, a.port == b.port && a.protocol == b.protocol &&
      has(a.hostname) == has(b.hostname) && (!has(a.hostname) || a.hostname == b.hostname)))
  items:
    type: object
    required: [name, port, protocol]
    x-kubernetes-validations:
    - message: TLS needs the field tls, and HTTP, TCP and UDP cannot have it
      rule: "has(self.tls) ? !(self.protocol in ['HTTP', 'TCP', 'UDP']) : self.protocol != 'TLS'"
    - message: HTTPS cannot be passed through
      rule: self.protocol != 'HTTPS' || !has(self.tls) || self.tls.mode == 'Terminate'
    - message: TCP and UDP cannot have a hostname
      rule: "!has(self.hostname) || !(self.protocol in ['TCP', 'UDP'])"
    properties:
      name: *domain
      hostname: *host
      port: *port
      protocol:
        <<: *name
        maxLength: 255
        pattern: '^[a-zA-Z0-9]([-a-zA-Z0-9]*[a-zA-Z0-9])?$|[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*\/[A-Za-z0-9]+$'
      allowedRoutes:
        type: object
        default: {namespaces: {from: Same}}
        properties:
          kinds: *routeKinds
          namespaces:
            type: object
            default: {from: Same}
            properties:
              from: {type: string, enum: [All, Selector, Same], default: Same}
              selector: *selector
      tls:
        type: object
        x-kubernetes-validations:
        - message: the mode Terminate needs certificateRefs or options
          rule: >-
            self.mode != 'Terminate' || has(self.options) && size(self.options) > 0 ||
            has(self.certificateRefs) && size(self.certificateRefs) > 0
        properties:
          certificateRefs: {<<: *list, maxItems: 64, items: *secretRef}
          mode: {type: string, enum: [Terminate, Passthrough], default: Terminate}
          options: *options
- &parentStatus
  type: object
  default: {conditions: *bothPending}
  properties: &parentStatusFields
    conditions: {<<: *conditions, default: *bothPending}
    listeners:
      <<: *byName
      maxItems: 64
      items:
        type: object
        required: [attachedRoutes, conditions, name]
        properties:
          {name: *domain, attachedRoutes: *int, conditions: *conditions, supportedKinds: *routeKinds}
- &address
  type: object
  oneOf:
  - properties: {type: {enum: [IPAddress]}, value: {anyOf: [{format: ipv4}, {format: ipv6}]}}
  - properties: {type: {not: {enum: [IPAddress]}}}
  x-kubernetes-validations:
  - message: the value is not a hostname
    rule: >-
      self.type != 'Hostname' || !has(self.value) ||
      (self.value + '.').matches('^([*][.])?([a-z0-9]([-a-z0-9]*[a-z0-9])?[.])+$')
  properties:
    type: &addressType
      <<: *name
      default: IPAddress
      pattern: '^Hostname|IPAddress|NamedAddress|[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*\/[A-Za-z0-9\/\-._~%!$&''()*+,;=:]+$'
    value: {type: string, maxLength: 253}
- &metadataMap
  <<: *options
  x-kubernetes-validations:
  - message: a key is not a name of up to 63 characters with an optional domain
    rule: >-
      self.all(k, k.matches('^([a-z0-9](-*[a-z0-9]|[.][a-z0-9])*/)?[[:alnum:]]([-\\w.]{0,61}[[:alnum:]])?$'))
  - {message: the domain of a key is too long, rule: "self.all(k, !k.matches('^[^/]{253}'))"}
- &clients
  type: object
  properties:
    validation:
      type: object
      required: [caCertificateRefs]
      properties:
        caCertificateRefs: {<<: *list, minItems: 1, items: *objectRef}
        mode: {type: string, enum: [AllowValidOnly, AllowInsecureFallback], default: AllowValidOnly}

filters:
- &pair {type: object, required: [name, value], properties: {name: *token, value: *headerValue}}
- &modifier
  type: object
  properties:
    add: {<<: *byName, items: *pair}
    set: {<<: *byName, items: *pair}
    remove: {<<: *set, maxItems: 16, items: *text}
- &newPath
  type: object
  required: [type]
  x-kubernetes-validations:
  - message: set the field that the type names, and no other
    rule: >-
      has(self.replaceFullPath) == (self.type == 'ReplaceFullPath') &&
      has(self.replacePrefixMatch) == (self.type == 'ReplacePrefixMatch')
  properties:
    type: {type: string, enum: [ReplaceFullPath, ReplacePrefixMatch]}
    replaceFullPath: *path
    replacePrefixMatch: *path
- &allowed
  <<: *set
  x-kubernetes-validations:
  - {message: "* must be the only item", rule: "size(self) < 2 || !('*' in self)"}
- &grpcFilters
  <<: *list
  x-kubernetes-validations:
  - &onceEach
    message: only RequestMirror and ExtensionRef may be repeated
    rule: >-
      self.all(a, has(a.requestMirror) || has(a.extensionRef) || self.exists_one(b, a.type == b.type))
  items:
    type: object
    required: [type]
    x-kubernetes-validations:
    - &fieldOfType
      message: set the field that the type names, and no other
      rule: >-
        has(self.requestHeaderModifier) == (self.type == 'RequestHeaderModifier') &&
        has(self.responseHeaderModifier) == (self.type == 'ResponseHeaderModifier') &&
        has(self.requestMirror) == (self.type == 'RequestMirror') &&
        has(self.extensionRef) == (self.type == 'ExtensionRef')
    properties: &filterFields
      type:
        type: string
        enum: [ResponseHeaderModifier, RequestHeaderModifier, RequestMirror, ExtensionRef]
      extensionRef: *localRef
      requestHeaderModifier: *modifier
      responseHeaderModifier: *modifier
      requestMirror:
        type: object
        required: [backendRef]
        x-kubernetes-validations:
        - message: percent and fraction exclude each other
          rule: "!has(self.percent) || !has(self.fraction)"
        properties:
          backendRef: *serviceRef
          percent: {<<: *int, minimum: 0, maximum: 100}
          fraction:
            type: object
            required: [numerator]
            x-kubernetes-validations:
            - {message: the fraction is above 1, rule: self.denominator >= self.numerator}
            properties:
              numerator: {<<: *int, minimum: 0}
              denominator: {<<: *int, minimum: 1, default: 100}
- &httpFilters
  <<: *list
  x-kubernetes-validations:
  - *onceEach
  - message: RequestRedirect and URLRewrite exclude each other
    rule: self.all(f, !has(f.requestRedirect)) || self.all(f, !has(f.urlRewrite))
  items:
    type: object
    required: [type]
    x-kubernetes-validations:
    - *fieldOfType
    - <<: *fieldOfType
      rule: >-
        has(self.requestRedirect) == (self.type == 'RequestRedirect') &&
        has(self.urlRewrite) == (self.type == 'URLRewrite') && has(self.cors) == (self.type == 'CORS') &&
        has(self.externalAuth) == (self.type == 'ExternalAuth')
    properties:
      <<: *filterFields
      type:
        type: string
        enum: [RequestHeaderModifier, ResponseHeaderModifier, RequestMirror, RequestRedirect,
               URLRewrite, ExtensionRef, CORS, ExternalAuth]
      externalAuth:
        type: object
        required: [backendRef, protocol]
        x-kubernetes-validations:
        - message: set the field that the protocol names, and no other
          rule: has(self.http) == (self.protocol == 'HTTP') && has(self.grpc) != has(self.http)
        properties:
          protocol: {type: string, enum: [HTTP, GRPC]}
          backendRef: *serviceRef
          forwardBody: {type: object, properties: {maxSize: {type: integer}}}
          grpc: {type: object, properties: {allowedHeaders: &texts {<<: *set, items: *text}}}
          http:
            type: object
            properties: {path: *path, allowedHeaders: *texts, allowedResponseHeaders: *texts}
      urlRewrite: {type: object, properties: {hostname: *domain, path: *newPath}}
      requestRedirect:
        type: object
        properties:
          hostname: *domain
          path: *newPath
          port: *port
          scheme: {type: string, enum: [http, https]}
          statusCode: {type: integer, enum: [301, 302, 303, 307, 308], default: 302}
      cors:
        type: object
        properties:
          allowCredentials: {type: boolean}
          allowHeaders: {<<: *allowed, items: *token}
          allowMethods:
            <<: *allowed
            maxItems: 9
            items:
              type: string
              enum: [GET, HEAD, POST, PUT, DELETE, CONNECT, OPTIONS, TRACE, PATCH, "*"]
          allowOrigins:
            <<: *allowed
            items:
              <<: *name
              pattern: '(^\*$)|(^(http(s)?):\/\/(((\*\.)?([a-zA-Z0-9\-]+\.)*[a-zA-Z0-9-]+|\*)(:([0-9]{1,5}))?)$)'
          exposeHeaders: {<<: *set, items: *token}
          maxAge: {<<: *int, minimum: 1, default: 5}

routes:
- &headerMatches
  <<: *byName
  items: {<<: *pair, properties: {name: *token, type: *comparison, value: *headerValue}}
- &anyPath {type: PathPrefix, value: /}
- &rules
  <<: *list
  x-kubernetes-validations:
  - message: a route has at most 128 matches
    rule: "self.map(r, has(r.matches) ? size(r.matches) : 0).sum() <= 128"
- &httpMatch
  type: object
  properties:
    headers: *headerMatches
    method: {type: string, enum: [GET, HEAD, POST, PUT, DELETE, CONNECT, OPTIONS, TRACE, PATCH]}
    queryParams:
      <<: *byName
      items:
        <<: *pair
        properties: {name: *token, type: *comparison, value: {<<: *path, minLength: 1}}
    path:
      type: object
      default: *anyPath
      x-kubernetes-validations:
      - message: a path begins with a slash, and has only characters and escapes of URLs
        rule: >-
          self.type == 'RegularExpression' ||
          self.value.matches("^/([-\\w/.~!$&'()*+,;=:@]|%[[:xdigit:]]{2})*$")
      - message: a path cannot have //, %2F, or the segments . and ..
        rule: self.type == 'RegularExpression' || !self.value.matches('//|%2[fF]|/[.][.]?(/|$)')
      properties:
        type: {type: string, enum: [Exact, PathPrefix, RegularExpression], default: PathPrefix}
        value: {<<: *path, default: /}
- &session
  type: object
  x-kubernetes-validations:
  - message: a permanent cookie needs absoluteTimeout
    rule: has(self.absoluteTimeout) || self.?cookieConfig.?lifetimeType.orValue('') != 'Permanent'
  properties:
    type: {type: string, enum: [Cookie, Header], default: Cookie}
    sessionName: {type: string, maxLength: 128}
    absoluteTimeout: *duration
    cookieConfig:
      type: object
      properties: {lifetimeType: {type: string, enum: [Permanent, Session], default: Session}}
- &httpRule
  type: object
  x-kubernetes-validations:
  - message: a rule that redirects cannot have backendRefs
    rule: >-
      !has(self.filters) || !has(self.backendRefs) || size(self.backendRefs) == 0 ||
      !self.filters.exists(f, has(f.requestRedirect))
  - message: replacePrefixMatch needs exactly one match, of the type PathPrefix
    rule: >-
      size(self.matches) == 1 && self.matches[0].path.type == 'PathPrefix' ||
      !(has(self.filters) && self.filters.exists(f,
      f.?urlRewrite.?path.?replacePrefixMatch.hasValue() ||
      f.?requestRedirect.?path.?replacePrefixMatch.hasValue()) ||
      has(self.backendRefs) && self.backendRefs.exists(b, has(b.filters) && b.filters.exists(f,
      f.?urlRewrite.?path.?replacePrefixMatch.hasValue() ||
      f.?requestRedirect.?path.?replacePrefixMatch.hasValue())))
  properties:
    name: *domain
    matches: {<<: *list, maxItems: 64, default: [{path: *anyPath}], items: *httpMatch}
    filters: *httpFilters
    sessionPersistence: *session
    backendRefs:
      <<: *list
      items: {<<: *backendRef, properties: {<<: *backendFields, filters: *httpFilters}}
    timeouts:
      type: object
      x-kubernetes-validations:
      - message: backendRequest is longer than request
        rule: >-
          !has(self.request) || !has(self.backendRequest) || duration(self.request) == duration('0s') ||
          duration(self.request) >= duration(self.backendRequest)
      properties: {request: *duration, backendRequest: *duration}
- &grpcMatch
  type: object
  properties:
    headers: *headerMatches
    method:
      type: object
      x-kubernetes-validations:
      - {message: name a service or a method, rule: has(self.service) || has(self.method)}
      - message: the name of the service is invalid
        rule: >-
          self.type != 'Exact' || !has(self.service) ||
          self.service.matches('^[.]?[A-Za-z_]\\w*([.][A-Za-z_]\\w*)*$')
      - message: the name of the method is invalid
        rule: self.type != 'Exact' || !has(self.method) || self.method.matches('^[A-Za-z_]\\w*$')
      properties: {type: *comparison, service: *path, method: *path}
- &grpcRule
  type: object
  properties:
    name: *domain
    matches: {<<: *list, maxItems: 64, items: *grpcMatch}
    filters: *grpcFilters
    sessionPersistence: *session
    backendRefs:
      <<: *list
      items: {<<: *backendRef, properties: {<<: *backendFields, filters: *grpcFilters}}
- &streamSpec
  type: object
  required: [rules]
  properties: &streamFields
    parentRefs: *parentRefs
    rules:
      <<: *list
      minItems: 1
      maxItems: 1
      items:
        type: object
        required: [backendRefs]
        properties: {name: *domain, backendRefs: {<<: *list, minItems: 1, items: *backendRef}}

# The controller starts with the last two, so it finds all others from the beginning.
kinds:
- names: {kind: HTTPRoute, plural: httproutes}
  revision: 2
  versions: [v1, v1beta1]
  additionalPrinterColumns: [*hostnames, *age]
  status: *routeStatus
  spec:
    type: object
    properties:
      hostnames: {<<: *list, items: *host}
      parentRefs: *parentRefs
      rules: {<<: *rules, minItems: 1, default: [{matches: [{path: *anyPath}]}], items: *httpRule}

- names: {kind: GRPCRoute, plural: grpcroutes}
  revision: 2
  versions: [v1]
  additionalPrinterColumns: [*hostnames, *age]
  status: *routeStatus
  spec:
    type: object
    properties:
      hostnames: {<<: *list, items: *host}
      parentRefs: *parentRefs
      rules: {<<: *rules, items: *grpcRule}

- names: {kind: TLSRoute, plural: tlsroutes}
  revision: 1
  versions: [v1]
  additionalPrinterColumns: [*age]
  status: *routeStatus
  spec:
    type: object
    required: [hostnames, rules]
    properties:
      <<: *streamFields
      hostnames:
        <<: *list
        minItems: 1
        maxItems: 1024
        items:
          <<: *host
          x-kubernetes-validations: [{message: SNI has no IP addresses, rule: "!isIP(self)"}]

- names: {kind: TCPRoute, plural: tcproutes}
  revision: 1
  versions: [v1]
  additionalPrinterColumns: [*age]
  status: *routeStatus
  spec: *streamSpec

- names: {kind: UDPRoute, plural: udproutes}
  revision: 1
  versions: [v1]
  additionalPrinterColumns: [*age]
  status: *routeStatus
  spec: *streamSpec

- names: {kind: ReferenceGrant, plural: referencegrants, shortNames: [refgrant]}
  revision: 1
  versions: [v1beta1, v1]
  additionalPrinterColumns: [*age]
  spec:
    type: object
    required: [from, to]
    properties:
      from:
        <<: *list
        minItems: 1
        items:
          type: object
          required: [group, kind, namespace]
          properties: {group: *group, kind: *kind, namespace: *namespace}
      to: {<<: *list, minItems: 1, items: {<<: *localRef, required: [group, kind]}}

- names: {kind: BackendTLSPolicy, plural: backendtlspolicies, shortNames: [btlspolicy]}
  revision: 1
  labels: {gateway.networking.k8s.io/policy: Direct}
  versions: [v1]
  additionalPrinterColumns: [*age]
  status:
    type: object
    required: [ancestors]
    properties:
      ancestors:
        <<: *list
        items:
          type: object
          required: [ancestorRef, conditions, controllerName]
          properties: {<<: *entryFields, ancestorRef: *parentRef}
  spec:
    type: object
    required: [targetRefs, validation]
    properties:
      options: *options
      targetRefs:
        <<: *list
        minItems: 1
        items: {<<: *localRef, properties: {<<: *localFields, sectionName: *domain}}
        x-kubernetes-validations:
        - message: references to the same target need different sectionNames
          rule: >-
            self.all(a, self.exists_one(b, a.name == b.name && a.kind == b.kind && a.group == b.group &&
            (!has(a.sectionName) || !has(b.sectionName) || a.sectionName == b.sectionName)))
      validation:
        type: object
        required: [hostname]
        x-kubernetes-validations:
        - message: set exactly one of caCertificateRefs and wellKnownCACertificates
          rule: >-
            has(self.wellKnownCACertificates) !=
            (has(self.caCertificateRefs) && size(self.caCertificateRefs) > 0)
        properties:
          hostname: *domain
          caCertificateRefs: {<<: *list, maxItems: 8, items: *localRef}
          wellKnownCACertificates:
            <<: *name
            pattern: '^(System|([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/([A-Za-z0-9][-A-Za-z0-9_.]{0,61})?[A-Za-z0-9]))$'
          subjectAltNames:
            <<: *list
            maxItems: 5
            items:
              type: object
              required: [type]
              x-kubernetes-validations:
              - <<: *fieldOfType
                rule: has(self.uri) == (self.type == 'URI') && has(self.hostname) != has(self.uri)
              properties:
                type: {type: string, enum: [Hostname, URI]}
                hostname: *host
                uri: {<<: *name, pattern: '^(([^:/?#]+):)(//([^/?#]*))([^?#]*)(\?([^#]*))?(#(.*))?'}

- names: {kind: ListenerSet, plural: listenersets, shortNames: [lset]}
  revision: 1
  versions: [v1]
  additionalPrinterColumns: [*accepted, *programmed, *age]
  status: *parentStatus
  spec:
    type: object
    required: [listeners, parentRef]
    properties: {listeners: *listeners, parentRef: *gatewayRef}

- names: {kind: Gateway, plural: gateways, shortNames: [gtw]}
  revision: 1
  versions: [v1, v1beta1]
  additionalPrinterColumns:
  - {name: Class, type: string, jsonPath: .spec.gatewayClassName}
  - {name: Address, type: string, jsonPath: ".status.addresses[*].value"}
  - *programmed
  - *age
  status:
    <<: *parentStatus
    properties:
      <<: *parentStatusFields
      attachedListenerSets: *int
      addresses:
        <<: *list
        items: {<<: *address, required: [value], properties: {type: *addressType, value: *name}}
  spec:
    type: object
    required: [gatewayClassName, listeners]
    properties:
      gatewayClassName: *name
      listeners: *listeners
      addresses:
        <<: *list
        items: *address
        x-kubernetes-validations:
        - message: an address is repeated
          rule: >-
            self.all(a, !has(a.value) || !(a.type in ['IPAddress', 'Hostname']) ||
            self.exists_one(b, has(b.value) && a.value == b.value && a.type == b.type))
      allowedListeners:
        type: object
        properties:
          namespaces:
            type: object
            default: {from: None}
            properties:
              from: {type: string, enum: [All, Selector, Same, None], default: None}
              selector: *selector
      infrastructure:
        type: object
        properties:
          parametersRef: *localRef
          annotations: *metadataMap
          labels:
            <<: *metadataMap
            maxProperties: 8
            additionalProperties:
              type: string
              minLength: 0
              maxLength: 63
              pattern: '^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$'
      tls:
        type: object
        properties:
          backend: {type: object, properties: {clientCertificateRef: *secretRef}}
          frontend:
            type: object
            required: [default]
            properties:
              default: *clients
              perPort:
                <<: *byName
                x-kubernetes-list-map-keys: [port]
                maxItems: 64
                items: {type: object, required: [port, tls], properties: {port: *port, tls: *clients}}

- names: {kind: GatewayClass, plural: gatewayclasses, shortNames: [gc]}
  revision: 1
  scope: Cluster
  versions: [v1, v1beta1]
  additionalPrinterColumns:
  - {name: Controller, type: string, jsonPath: .spec.controllerName}
  - *accepted
  - *age
  - {name: Description, type: string, jsonPath: .spec.description, priority: 1}
  status:
    type: object
    default: {conditions: [*pending]}
    properties:
      conditions: {<<: *conditions, default: [*pending]}
      supportedFeatures:
        <<: *byName
        maxItems: 64
        items: {type: object, required: [name], properties: {name: *text}}
  spec:
    type: object
    required: [controllerName]
    properties:
      controllerName:
        <<: *controller
        x-kubernetes-validations: [{message: it cannot be changed, rule: oldSelf == self}]
      description: {type: string, maxLength: 64}
      parametersRef: *objectRef

# A schema would prune a misspelt field, and so weaken a guard. The controller checks all fields.
traefik:
  group: traefik.io
  kinds:
  - names: {kind: Middleware, plural: middlewares}
    revision: 1
    versions: [v1alpha1]
    additionalPrinterColumns: [*age]
    spec: {type: object, x-kubernetes-preserve-unknown-fields: true}
