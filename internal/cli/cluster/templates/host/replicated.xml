    <!--
      The members elect a master, and with relayClients the others pass their clients on to it.
      A send is confirmed when a majority has it on disk.
      A member shows the others its certificate and the token.
    -->
    <persistenceAdapter>
      <replicatedStore directory="${activemq.data}/store" securityToken="${group.token}"
          bind="ssl://${host.listen}:61619?needClientAuth=true"
          advertise="ssl://${host.name}:61619" members="${group.members}" relayClients="true"/>
    </persistenceAdapter>
